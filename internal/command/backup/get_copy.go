package backup

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// copyRepositoryName names the repository block of a copy if no configuration names it.
const copyRepositoryName = "backups"

const copyOfComment = `To change what the copy receives, add these to copy_of before the first apply:
  sql         = { "database.SERVICE" = file("mask.sql") }
  secrets     = { SECRET = env("TEST_VALUE") }
  environment = { SERVICE = { VARIABLE = "value" } }`

// copyConfigFile returns the configuration of a copy of the cluster that made backup b. It takes nothing from the
// original's files, so the copy inherits no node, schedule or notification. declared is the repository's block, which
// is unused with -url.
func copyConfigFile(opts GetOptions, b state.Backup, declared *schema.Repository) (schema.File, error) {
	if opts.As == b.Cluster {
		return schema.File{}, diag.Diagnostic{Severity: diag.Error, Summary: "A copy needs a name of its own",
			Detail: fmt.Sprintf("%q is the name of the original. Nothing was written.", opts.As),
			Remedy: "choose another name, such as -as staging. To recover the original itself, leave out -as"}
	}
	nodes, err := nodesOfCopy(opts.Hosts, b)
	if err != nil {
		return schema.File{}, err
	}
	repo, err := repositoryOfCopy(opts, b, declared)
	if err != nil {
		return schema.File{}, err
	}
	copyOf := &schema.CopyOf{Cluster: b.Cluster, Repository: repo.Name, Applications: opts.Applications}
	text, err := schema.Source(&schema.Config{
		Cluster: schema.Cluster{Name: opts.As, CopyOf: copyOf, UnlockKey: unlockKeyOfCopy(b)},
		Nodes:   nodes, Repositories: []schema.Repository{repo},
	}, schema.SourceOptions{Comments: map[string]string{"cluster " + opts.As: copyOfComment}, UnlockKeyVariable: unlockKeyVariable})
	return schema.File{Name: opts.As + ".rq.hcl", Bytes: text}, err
}

// unlockKeyVariable is the environment variable from which a copy reads the unlock key of its original.
const unlockKeyVariable = "UNLOCK_KEY"

// unlockKeyOfCopy returns a secret that is set if b can't be opened without the original's unlock key.
func unlockKeyOfCopy(b state.Backup) schema.Secret {
	if b.Autolocked && !b.KeyEscrowed() {
		return schema.UnknownSecret()
	}
	return schema.Secret{}
}

// nodesOfCopy returns a node for each host. The one that has the name of the backup's manager, or else the first, is
// the only manager.
func nodesOfCopy(hosts []schema.NewHost, b state.Backup) ([]schema.Node, error) {
	var nodes []schema.Node
	for _, h := range lists.Filter(hosts, func(h schema.NewHost) bool { return h.Successor == "" }) {
		n := schema.Node{Name: h.Node, Address: h.Address, Role: schema.RoleWorker,
			Connection: schema.Connection{SSH: h.SSH, Local: h.Local}}
		if h.Sudo {
			n.Connection.Become = "sudo"
		}
		nodes = append(nodes, n)
	}
	indexOf := func(name string) int {
		return slices.IndexFunc(nodes, func(n schema.Node) bool { return n.Name == name })
	}
	originals := lists.Map(b.Nodes, func(n state.BackupNode) string { return n.Name })
	for _, h := range lists.Filter(hosts, func(h schema.NewHost) bool { return h.Successor != "" }) {
		at := indexOf(h.Successor)
		switch {
		case at < 0:
			return nil, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("The copy has no host for node %q", h.Successor),
				Detail: fmt.Sprintf("-host assigns %s to it. Nothing was written.", h.Node),
				Remedy: "add -host " + h.Successor + "=ssh://USER@ADDRESS"}
		case len(originals) > 0 && !slices.Contains(originals, h.Node):
			return nil, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("Cluster %q has no node %q", b.Cluster, h.Node),
				Detail: "Nothing was written.", Remedy: words.SuggestAndListKnownNames(h.Node, originals)}
		}
		nodes[at].Replaces = append(nodes[at].Replaces, h.Node)
	}
	nodes[max(indexOf(b.Node), 0)].Role = schema.RoleManager
	return nodes, nil
}

// repositoryOfCopy returns the block that reads b's repository. It has no signing key.
func repositoryOfCopy(opts GetOptions, b state.Backup, declared *schema.Repository) (schema.Repository, error) {
	if opts.URL == "" {
		return schema.Repository{Name: declared.Name, URL: declared.URL, Recipients: declared.Recipients,
			Plaintext: declared.Plaintext, Identity: declared.Identity, VerifyKeys: declared.VerifyKeys}, nil
	}
	identity, err := reusableIdentityPath(opts.Identity)
	return schema.Repository{Name: copyRepositoryName, URL: opts.URL, Recipients: b.Recipients, Plaintext: b.PlainStored,
		Identity: identity, VerifyKeys: opts.VerifyKeys}, err
}

// notesOnCopy returns what the user has to know before applying a copy's configuration.
func notesOnCopy(opts GetOptions, b state.Backup) []string {
	notes := []string{fmt.Sprintf("Cluster %s is a copy of %s, and writes nothing to the repository.", opts.As, b.Cluster),
		fmt.Sprintf("It gets the real data and secrets of %s. To mask or replace them, edit copy_of first.",
			cmp.Or(words.List(opts.Applications), "all applications")),
		"Its containers can reach only each other, unless allow_outgoing names more."}
	if unlockKeyOfCopy(b).Set() {
		notes = append(notes, fmt.Sprintf("The backups need the unlock key of %s. Set %s to it.", b.Cluster, unlockKeyVariable))
	}
	return notes
}
