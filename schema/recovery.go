package schema

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2"
)

var unlockKeyToSpec = &blockSpec{
	name: "unlock_key_to", count: "at most one",
	doc: "Where a new unlock key is stored. Give either file or command. Without this block requeen never replaces the key, because losing the new key would lock out every manager.",
	misuse: []string{
		"neither file nor command, or both",
	},
	attrs: []attrSpec{
		{name: "file", typ: "path", doc: "A file for the key, relative to the configuration's directory, with mode 0600. The key in it is encrypted for the recipients of the repository that the recovery uses, or of another one. If no repository has recipients, the key is not replaced. The old content is kept as `FILE.before-RECOVERY`.",
			misuse: []string{"a path that begins with `~`, or contains control characters"}},
		{name: "command", typ: "string", doc: "A shell command that gets the key as one line on its standard input. It runs where requeen runs. Its output is shown only if it fails, and the key is never shown. After an interrupted run it may get the same key again.",
			misuse: []string{"an empty command, or a multi-line command"}},
	},
}

var recoverySpec = &blockSpec{
	name: "recovery", count: "at most one",
	doc: "What requeen may do to recover the swarm.",
	misuse: []string{
		"a restore_onto that is also in assume_dead, or without restore in allow",
		"all managers in assume_dead",
		"rotate_unlock_key in a cluster with autolock = false",
	},
	attrs: []attrSpec{
		{name: "allow", typ: "list of strings", def: "`start` and `unlock`", doc: "What a recovery may do, from the mildest to the most drastic: `start` Docker, `unlock` managers, `force_new_cluster` (a new cluster from the most up-to-date manager), `restore` (a new cluster from a backup, also with `plan -restore`). The plan uses the mildest one that works. If that one is not allowed, the plan says so. `start` and `unlock` also let a plan bring single nodes back into a running swarm.",
			misuse: []string{"anything else, or a duplicate"}},
		{name: "assume_dead", typ: "list of node names", def: "none", doc: "Nodes that are permanently gone. requeen can't verify this, so you must declare it. A new cluster needs every old manager that requeen can't stop to be listed here, unless you approve RQ121 instead. If a listed node responds after all, the run stops.",
			misuse: []string{"a node that is not declared, or is listed twice"}},
		{name: "restore_onto", typ: "node name", def: "the backup's own host", doc: "The manager onto which a backup is restored. `plan -onto` overrides it.",
			misuse: []string{"a node that is not declared, is a worker, or has no connection"}},
		{name: "rotate_join_tokens", typ: "bool", def: "after a restore", doc: "Whether a recovery that makes a new cluster replaces the join tokens at its end. Someone may still know the tokens that were valid when the backup was made."},
		{name: "rotate_unlock_key", typ: "bool", def: "after a restore", doc: "Whether a recovery that makes a new, auto-locked cluster replaces the unlock key at its end. This needs `unlock_key_to`. Without it the plan says that the old key stays valid."},
		{name: "service_timeout", typ: "duration", def: `"5m"`, doc: "How long `apply` waits for the services that a run has changed or restored. If some still do not run, it names them and exits 1.",
			misuse: []string{"less than ten seconds"}},
		{name: "verify", typ: "list of strings", def: "none", doc: "Shell commands that check the recovered swarm. They run in this order after the recovery has made all its changes, and before its backup. Each is a step of the plan, runs in the configuration's directory where requeen runs, and may take five minutes. Their output is shown. Their environment has `RQ_CLUSTER`, `RQ_RECOVERY` (the recovery's ID), `RQ_MANAGER` and `RQ_MANAGER_ADDRESS`. If one fails, the run stops, and the swarm is left as it is. `requeen apply` then tries that command again. If the journal is lost, the commands are not run again.",
			misuse: []string{"an empty command, or a multi-line command"}},
	},
	blocks: []*blockSpec{unlockKeyToSpec},
	example: `recovery {
  allow        = ["start", "unlock", "restore"]
  restore_onto = "m1"
}`,
}

// recoveryPlaces are what the checks over all nodes point at.
type recoveryPlaces struct {
	allow, onto, rotateKey hcl.Range
	dead                   []hcl.Range // in the order of AssumeDead as written
	deadNames              []string
}

func (l *loader) readRecovery() {
	blocks := l.blocks["recovery"]
	for i, b := range blocks {
		c := l.read(recoverySpec, b)
		if i > 0 {
			l.err(c.def, "More than one recovery block", fmt.Sprintf("Only one recovery block is allowed. The first is at %s.", place(blocks[0].DefRange())), "Put everything into one of them.")
		}
		r, at := l.readRecoveryBlock(c)
		if i == 0 {
			l.cfg.Recovery, l.recoveryAt = r, at
		}
	}
}

func (l *loader) readRecoveryBlock(c *content) (*Recovery, recoveryPlaces) {
	r, at := &Recovery{Range: toRange(c.def)}, recoveryPlaces{}
	if f := l.strs(c, "allow", scope{}); f.ok {
		at.allow = f.at
		r.Allow = l.readAllow(c, f)
	}
	dead := l.strs(c, "assume_dead", scope{})
	l.onceEach(c, "assume_dead", dead)
	for i := range dead.val {
		at.dead = append(at.dead, itemRange(c.attrs["assume_dead"].Expr, i, len(dead.val)))
	}
	at.deadNames = dead.val
	r.AssumeDead = slices.Sorted(slices.Values(dead.val))
	if f := l.str(c, "restore_onto", scope{}); f.ok {
		r.RestoreOnto, at.onto = f.val, f.at
	}
	if f := l.bool(c, "rotate_join_tokens", scope{}); f.ok {
		r.RotateJoinTokens = &f.val
	}
	if f := l.bool(c, "rotate_unlock_key", scope{}); f.ok {
		r.RotateUnlockKey, at.rotateKey = &f.val, f.at
	}
	verify := l.strs(c, "verify", scope{})
	for i, s := range verify.val {
		l.checkCommand(s, itemRange(c.attrs["verify"].Expr, i, len(verify.val)))
	}
	r.Verify = verify.val
	r.ServiceTimeout = l.atLeast(c, "service_timeout", 10*time.Second, "a task takes a few seconds to start")
	if b := c.blocks["unlock_key_to"]; len(b) > 0 {
		r.UnlockKeyTo = l.readUnlockKeyTo(l.read(unlockKeyToSpec, b[0]))
	}
	return r, at
}

func (l *loader) readAllow(c *content, f field[[]string]) []string {
	known := []string{AllowStart, AllowUnlock, AllowForceNewCluster, AllowRestore}
	l.onceEach(c, "allow", f)
	for i, s := range f.val {
		if !slices.Contains(known, s) {
			l.err(itemRange(c.attrs["allow"].Expr, i, len(f.val)), "Unknown kind of recovery", fmt.Sprintf("%q is not a kind of recovery.", s), suggest(s, known))
		}
	}
	return append([]string{}, slices.Sorted(slices.Values(f.val))...)
}

func (l *loader) checkCommand(s string, at hcl.Range) bool {
	if shellLine(s) {
		return true
	}
	l.err(at, "Invalid command", "A command must be a single, non-empty line.", "Write one command, or the path of a script.")
	return false
}

func (l *loader) readUnlockKeyTo(c *content) UnlockKeyTo {
	var out UnlockKeyTo
	file, command := l.str(c, "file", scope{}), l.str(c, "command", scope{})
	switch {
	case file.present && command.present:
		l.err(command.at, "Two destinations for the unlock key", "unlock_key_to has both file and command.", "Keep one of them.")
	case !file.present && !command.present && !c.meant["file"] && !c.meant["command"] && !l.brokenFile[c.def.Filename]:
		l.err(c.def, "No destination for the unlock key", "unlock_key_to has neither file nor command.", `Write file = "PATH" or command = "…".`)
	}
	if file.ok {
		switch p := file.val; {
		case l.unexpanded(file.at, p, "Write the path itself."):
		case p == "" || printable(p) != p || strings.ContainsAny(p, "\n\t"):
			l.err(file.at, "Invalid path", "A path must not be empty or contain control characters.", "Name the file that the key is written to.")
		case filepath.IsAbs(p):
			out.File = filepath.Clean(p)
		default:
			out.File = filepath.Join(l.dir, p)
		}
	}
	if command.ok && l.checkCommand(command.val, command.at) {
		out.Command = command.val
	}
	return out
}

// checkRecovery looks at what the recovery block says of the nodes.
func (l *loader) checkRecovery() {
	r, at := l.cfg.Recovery, l.recoveryAt
	if r == nil {
		return
	}
	dead := map[string]bool{}
	for i, name := range at.deadNames {
		dead[name] = true
		if l.cfg.Node(name) == nil {
			l.unknownNode(name, at.dead[i], RoleManager, RoleWorker)
		}
	}
	l.checkRestoreOnto(r, at, dead)
	mayRestore := r.Allow == nil || slices.Contains(r.Allow, AllowRestore)
	if at.onto.Filename != "" && !mayRestore {
		l.err(at.onto, "restore_onto is set, but restore is not allowed", fmt.Sprintf("restore_onto names a target, but allow at line %d does not include %q.", at.allow.Start.Line, AllowRestore), "Add it to allow, or remove restore_onto.")
	}
	if a := l.cfg.Cluster.Autolock; r.RotateUnlockKey != nil && *r.RotateUnlockKey && a != nil && !*a {
		l.err(at.rotateKey, "Unlock key setting without auto-lock", "The cluster block says autolock = false, so there is no unlock key to rotate.", "Remove one of the two.")
	}
	l.checkAllDead(at, dead)
}

// checkAllDead tells of a recovery that nobody is left for: a survivor to force
// and a manager to restore onto are both among the managers.
func (l *loader) checkAllDead(at recoveryPlaces, dead map[string]bool) {
	managers, gone := 0, 0
	for _, d := range l.nodes {
		if d.Role == RoleManager {
			managers++
			if dead[d.Name] {
				gone++
			}
		}
	}
	if managers == 0 || gone < managers || l.broken || l.nodesUnknown || l.rolesUnknown {
		return
	}
	l.err(at.dead[0], "All managers assumed dead", "No declared manager would be left to recover from or to restore onto.", "Declare the machine that takes over as a manager, or leave one of them out of assume_dead.")
}

func (l *loader) checkRestoreOnto(r *Recovery, at recoveryPlaces, dead map[string]bool) {
	if at.onto.Filename == "" {
		return
	}
	n := l.cfg.Node(r.RestoreOnto)
	switch {
	case n == nil:
		l.unknownNode(r.RestoreOnto, at.onto, RoleManager)
	case n.Role == RoleWorker:
		l.err(at.onto, "Restore onto a worker", fmt.Sprintf("Node %q is declared as a worker, and only managers hold the swarm's state.", n.Name), "Name a manager.")
	case dead[n.Name]:
		l.err(at.onto, "Restore onto a node that is assumed dead", fmt.Sprintf("Node %q is also listed in assume_dead.", n.Name), "Remove it from one of the two.")
	case n.Connection.None:
		l.err(at.onto, "Restore onto a node without a connection", fmt.Sprintf("Node %q has connection { none = true }.", n.Name), "Give it a connection, or name another manager.")
	}
}

// unknownNode tells of a node that is not declared, and suggests one with one
// of the roles.
func (l *loader) unknownNode(name string, at hcl.Range, roles ...string) {
	if l.broken || l.nodesUnknown {
		return
	}
	var known []string
	for _, n := range l.cfg.Nodes {
		if slices.Contains(roles, n.Role) {
			known = append(known, n.Name)
		}
	}
	l.err(at, "Unknown node", fmt.Sprintf("No node %q is declared.", name), suggest(name, known))
}
