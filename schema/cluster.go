package schema

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// What the tables say of how a plan brings an attribute about.
const (
	asItIs  = "unchanged"
	stepped = "If the swarm differs, the plan has a step that changes it."
	fixed   = "Docker sets this once, when the swarm is created. If it differs, `plan` reports the difference and " +
		"explains how to change it."
	joinedBy = "A node gets this when it joins, and keeps it until it leaves. If it differs, `plan` reports the difference and explains how to change it."
	ownTicks = "Docker itself follows `swarm-raft-heartbeat-tick` and `swarm-raft-election-tick` in its daemon.json, and only warns if the swarm's values differ."
	// This one is of what a recovery uses as well.
	madeWith = joinedBy + " A recovery uses it for the new cluster."
)

var clusterSpec = &blockSpec{
	name: "cluster", label: "the cluster's name, which is also its directory in every repository", count: "exactly one",
	doc: "The swarm that this configuration describes.",
	misuse: []string{
		"no cluster block, or more than one across all files",
	},
	attrs: []attrSpec{
		{name: "id", typ: "string", def: "detected from the hosts", doc: "The swarm's ID, as `docker info` shows it. Set it if hosts or backups of several swarms could be mixed up.",
			misuse: []string{"anything but 25 lower-case letters and digits"}},
		{name: "autolock", typ: "bool", def: asItIs, doc: "Whether a manager needs the unlock key to start.", effect: stepped + " If the swarm generates a new unlock key, requeen stores it as configured in `recovery { unlock_key_to }`."},
		{name: "unlock_key", typ: "string", secret: true, doc: "The unlock key of an auto-locked swarm. requeen needs it only if no running manager can provide it. It is always sensitive. If it comes from an `env()` that is not set, only the steps that need it report an error.",
			misuse: []string{"anything but an unlock key (`SWMKEY-1-…`)", "a key written directly in the configuration, or set with autolock = false (warning)"}},
		{name: "prune_nodes", typ: "bool", def: "false", doc: "Removes nodes that are not in the configuration.", effect: "A manager is demoted first. The node's tasks stop, and restart on other eligible nodes. Then the node is removed by force. If requeen can't tell which entry in the swarm belongs to a declared node, it removes none."},
		{name: "strict_status", typ: "bool", def: "true", doc: "Makes `status` report a problem if a service has been down or short of replicas for five minutes, whatever the cause, or if it could be scheduled away from its data. With `false`, these are only notes.", effect: "`status` then exits 2. `apply` and scheduled runs are not affected."},
		{name: "quiet_lock", typ: "bool", def: "false", doc: "Has no effect. It is accepted because the configurations in backups may contain it."},
		{name: "remove_down_after", typ: "duration", def: "never", doc: "How long a node may be down before it counts as dead: " + durationForm + ".", effect: "A declared node that is down for longer, and that ssh can't reach either, is removed by force. A manager is demoted first. Nodes in `recovery { assume_dead }` stay listed.",
			misuse: []string{"less than a minute: a reboot takes longer than that"}},
		{name: "disposable", typ: "list of patterns", def: "none", doc: "Volumes and directories that you can afford to lose, such as `volume.shop_thumbnails`. `init` lists those that look like logs or caches. `*` is a wildcard. [Disposable data](sources.md#disposable-data) is backed up, but never raises an alarm or blocks a drain.",
			misuse: []string{"a pattern that begins with neither `volume.` nor `directory.`", "a pattern with `@NODE`"}},
		{name: "durable", typ: "list of patterns", def: "none", doc: "Volumes and directories that `disposable` does not apply to, and whose names do not let them shrink.",
			misuse: []string{"a pattern that begins with neither `volume.` nor `directory.`", "a pattern with `@NODE`"}},
		{name: "rebalance", typ: "list of strings", def: "none", doc: "Services whose tasks are spread over all nodes again after new nodes have joined.", effect: "The plan in which the nodes join ends with a forced update of each service. Until then the new nodes have the label `io.requeen.rebalance`, so that an interrupted run can be finished.",
			misuse: []string{"an invalid or duplicate service name"}},
		{name: "listen_addr", typ: "address or interface, with or without a port", def: asItIs, doc: "Where managers listen, such as `0.0.0.0:2377`, `eth0` or `[::]:2377`. The port is 2377 if you give none.", effect: madeWith,
			misuse: []string{"a hostname, or an invalid port", "a single machine's address when several managers are declared (warning)"}},
		{name: "data_path_addr", typ: "address or interface", def: asItIs, doc: "The address or interface for overlay network traffic.", effect: madeWith,
			misuse: []string{"a port, an unspecified address", "a single machine's address when several nodes are declared (warning)"}},
		{name: "data_path_port", typ: "number", def: asItIs, doc: "The UDP port for overlay network traffic.", effect: fixed,
			misuse: []string{"anything but 1024 to 49151"}},
		{name: "default_addr_pool", typ: "list of IPv4 networks", def: asItIs, doc: "The networks from which overlay networks get their subnets.", effect: fixed,
			misuse: []string{"anything but an IPv4 network, one with host bits set, or one that overlaps another", "an empty list"}},
		{name: "default_addr_pool_mask_length", typ: "number", def: asItIs + "; a new swarm has 24", doc: "The prefix length of those subnets.", effect: fixed,
			misuse: []string{"more than 29, or less than the prefix length of a pool (10.0.0.0/8 if you give none)"}},
	},
	blocks: []*blockSpec{settingsSpec, maintenanceSpec, copyOfSpec},
	example: `cluster "prod" {
  autolock   = true
  unlock_key = env("PROD_UNLOCK_KEY")
  settings {
    task_history_limit = 3
    cert_expiry        = "30d"
  }
}`,
}

var swarmID = regexp.MustCompile(`^[0-9a-z]{25}$`)

func (l *loader) readCluster() {
	blocks := l.blocks["cluster"]
	if len(blocks) == 0 {
		if !l.broken {
			l.errFile("", "No cluster block", "A configuration needs exactly one cluster block.", `Add cluster "NAME" { } to one of the files.`)
		}
		return
	}
	for i, b := range blocks {
		c := l.read(clusterSpec, b)
		if i > 0 {
			l.err(c.def, "More than one cluster", fmt.Sprintf("A directory describes one cluster. The first cluster block is at %s.", place(blocks[0].DefRange())), "Put the other cluster into a directory of its own.")
		}
		l.readClusterBlock(c)
	}
}

func (l *loader) readClusterBlock(c *content) {
	if c.name != "" {
		l.goodName(c.name, c.label)
	}
	out := Cluster{Name: c.name, Range: toRange(c.def)}
	id := l.str(c, "id", scope{})
	if id.ok && !swarmID.MatchString(id.val) {
		l.err(id.at, "Invalid swarm ID", fmt.Sprintf("%q is not 25 lower-case letters and digits.", id.val), "Copy it from docker info (Swarm, ClusterID), or leave it out.")
	}
	out.ID = id.val
	out.UnlockKey = l.readUnlockKey(c)
	l.readAutolock(c, &out)
	strict := l.bool(c, "strict_status", scope{})
	out.LenientStatus = strict.ok && !strict.val
	l.bool(c, "quiet_lock", scope{}) // only checked, because it has no effect
	out.PruneNodes = l.bool(c, "prune_nodes", scope{}).val
	out.RemoveDownAfter = l.atLeast(c, "remove_down_after", time.Minute, "a reboot takes longer than that")
	out.Rebalance = l.readRebalance(c)
	out.Disposable, out.Durable = l.readDurabilityPatterns(c, "disposable"), l.readDurabilityPatterns(c, "durable")
	l.readNetwork(c, &out)
	out.Settings = l.readSettings(c)
	out.Maintenance = l.readMaintenance(c)
	out.CopyOf = l.readCopyOf(c)
	if l.cfg.Cluster.Name == "" {
		l.cfg.Cluster = out
	}
}

func (l *loader) readAutolock(c *content, out *Cluster) {
	f := l.bool(c, "autolock", scope{})
	if !f.ok {
		return
	}
	out.Autolock = &f.val
	if !f.val && out.UnlockKey.Set() {
		l.warn(f.at, "Unlock key setting without auto-lock", "With autolock = false, managers start without a key, so unlock_key is unused after that setting has been applied.", "Remove unlock_key when no manager is locked any more.")
	}
}

// serviceName is what swarm takes for a service's name.
var serviceName = regexp.MustCompile(`^[a-zA-Z0-9](?:[-_]*[A-Za-z0-9]+)*$`)

func (l *loader) readRebalance(c *content) []string {
	f := l.strs(c, "rebalance", scope{})
	l.onceEach(c, "rebalance", f)
	for i, s := range f.val {
		if len(s) > 63 || !serviceName.MatchString(s) {
			l.err(itemRange(c.attrs["rebalance"].Expr, i, len(f.val)), "Invalid service name", fmt.Sprintf("%q is not a valid service name.", s), "Write the name as docker service ls shows it, such as web or db_postgres.")
		}
	}
	return f.val
}

// WithheldUnlockKey stands for the unlock key on the host of a schedule, where the key itself must
// not lie beside what it opens. It has a key's form, which a variable's rule may ask for, and is
// read as one that is not known.
const WithheldUnlockKey = "SWMKEY-1-AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

var unlockKeys = regexp.MustCompile(`SWMKEY-1-[A-Za-z0-9+/]+`)

// unlockKeyIn is the key in a text as editors and password managers save it, and as docker swarm
// unlock-key tells it without -q: the one that stands there, or else the text.
func unlockKeyIn(text string) string {
	if found := unlockKeys.FindAllString(text, 2); len(found) == 1 && len(found[0]) == len(WithheldUnlockKey) {
		return found[0]
	}
	return strings.Trim(text, "\ufeff \t\r\n")
}

func (l *loader) readUnlockKey(c *content) Secret {
	l.unneeded++ // a backup is made where a live manager tells it
	f := l.str(c, "unlock_key", scope{})
	l.unneeded--
	l.warnIfSecretMissing(f, "unlock_key")
	if !f.ok {
		return Secret{}
	}
	key := NewSecret(unlockKeyIn(f.val))
	if !f.known || key.Reveal() == "" || key.Reveal() == WithheldUnlockKey {
		return UnknownSecret()
	}
	if !strings.HasPrefix(key.Reveal(), "SWMKEY-1-") || strings.ContainsAny(key.Reveal(), " \t\r\n") {
		l.errHidden(f.at, "Invalid unlock key", "An unlock key begins with SWMKEY-1- and contains no spaces.", "Copy it from docker swarm unlock-key -q on a manager.")
		return key
	}
	if !f.sensitive {
		l.warn(f.at, "Unlock key is not marked sensitive", "The key is written directly in the configuration, or in a variable that is not sensitive.", `Use env("…"), file("…") or a variable with sensitive = true, and rotate the key if the files are in git.`)
		l.diags[len(l.diags)-1].Snippet = redacted
		l.secret(stringVal(key.Reveal()))
	}
	return key
}
