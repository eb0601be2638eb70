// Package copyof adapts the ordinary plans to a cluster with a copy_of block. A copy needs two of them: the one that
// creates a swarm, and the one that rolls applications back to a backup. This package chooses between those, refuses
// what a copy must not do, and adds the seals, scripts and warnings.
package copyof

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/schema"
)

// Request holds the flags that select the plan of a copy.
type Request struct {
	Create  bool
	Restore string
	Only    []string
}

// Resolve returns the flags that a request means for a copy. Empty hosts first get a swarm. Without -restore, the
// applications are restored only if they are missing, or were restored with other settings.
func Resolve(cfg *schema.Config, st *state.State, r Request) Request {
	copyOf := cfg.Cluster.CopyOf
	hasSwarmState := func(h state.Host) bool { return h.Looked == state.Present && !h.Fresh() }
	switch {
	case st.Swarm == nil && !slices.ContainsFunc(st.Hosts, hasSwarmState):
		return Request{Create: true}
	case r.Restore != "" && len(r.Only) > 0:
		return r
	case r.Restore != "":
		return Request{Restore: r.Restore, Only: selectors(copyOf.Applications)}
	case st.Swarm == nil:
		return r
	case isEmpty(st) || len(outdatedApplications(copyOf, st)) > 0:
		return Request{Restore: cmdline.Latest, Only: selectors(copyOf.Applications)}
	}
	live := liveApplications(st)
	missing := lists.Filter(copyOf.Applications, func(name string) bool { return !slices.Contains(live, name) })
	if len(missing) == 0 {
		return Request{}
	}
	return Request{Restore: cmdline.Latest, Only: selectors(missing)}
}

// selectors returns the values of -only for some applications, or for all if none is named.
func selectors(applications []string) []string {
	if len(applications) == 0 {
		return []string{selection.ApplicationPrefix + "*"}
	}
	return state.ApplicationIDs(applications)
}

func isSelected(copyOf *schema.CopyOf, application string) bool {
	return len(copyOf.Applications) == 0 || slices.Contains(copyOf.Applications, application)
}

func applicationOf(service state.Application) string { return cmp.Or(service.Stack, service.Name) }

// isEmpty reports whether the copy has no service, and none of the original's containers.
func isEmpty(st *state.State) bool {
	return len(st.Swarm.Applications) == 0 && len(copiedContainers(st)) == 0
}

// copiedContainers returns the backups' records of the standalone containers that exist on the copy's hosts.
func copiedContainers(st *state.State) (list []state.BackupContainer) {
	exists := map[string]bool{}
	for _, h := range st.Hosts {
		for _, c := range state.ObservedContainers(h.Storage) {
			exists[c.Name] = exists[c.Name] || c.IsStandalone()
		}
	}
	for _, r := range st.Repositories {
		for _, b := range r.Backups {
			list = append(list, lists.Filter(b.Containers, func(c state.BackupContainer) bool { return exists[c.Name] })...)
		}
	}
	return list
}

func liveApplications(st *state.State) []string {
	return append(lists.Map(st.Swarm.Applications, applicationOf),
		lists.Map(copiedContainers(st), func(c state.BackupContainer) string { return c.Application })...)
}

// outdatedApplications returns the selected applications that were restored with other scripts or replacements. The
// labels of their services tell that, or else the state record, which also survives a deployment. Where neither does,
// an application is outdated if the block has a script or a variable for it.
func outdatedApplications(copyOf *schema.CopyOf, st *state.State) (names []string) {
	digests := map[string][]string{}
	for _, a := range st.Swarm.Applications {
		if a.CopiedWith != "" {
			digests[applicationOf(a)] = append(digests[applicationOf(a)], a.CopiedWith)
		}
	}
	for name, digest := range st.Swarm.Record.Applied.CopiedWith {
		if digests[name] == nil {
			digests[name] = []string{digest}
		}
	}
	check := func(name string, isChangedByBlock bool) {
		isUnknown := digests[name] == nil && isChangedByBlock
		if isSelected(copyOf, name) && (isUnknown || slices.ContainsFunc(digests[name], copyOf.DiffersFrom)) {
			names = lists.AppendIfAbsent(names, name)
		}
	}
	for _, a := range st.Swarm.Applications {
		check(applicationOf(a), copyOf.SQL[a.Name] != "" || len(copyOf.Environment[a.Name]) > 0)
	}
	for _, c := range copiedContainers(st) {
		if copyOf.SQL[c.Name] != "" { // Nothing else in the block applies to a container.
			check(c.Application, true)
		}
	}
	return names
}

// WithoutUnrequestedWAL hides the stored WAL from a copy's plan, unless -restore has a time or +wal. A database then
// comes from the same backup as its application's files.
func WithoutUnrequestedWAL(in draft.Input) draft.Input {
	_, hasWAL := cmdline.CutWAL(in.Restore)
	if _, isTime := state.ParseBackupCutoffTime(in.Restore, in.Now); isTime || hasWAL {
		return in
	}
	in.State = new(*in.State)
	in.State.Repositories = lists.Map(in.State.Repositories, func(r state.Repository) state.Repository {
		r.WAL, r.WALProblem = nil, nil
		return r
	})
	return in
}

// CheckRequest returns why nothing can be planned for a copy, or nil.
func CheckRequest(in draft.Input) *cluster.Unmet {
	cfg, swarm := in.Config, in.State.Swarm
	if swarm != nil && swarm.CreatedAs != cfg.Cluster.Name {
		return refusal(cfg, "Give the copy empty hosts, and plan again.",
			"The hosts are in a swarm that requeen did not create for this copy%s", cluster.BegunWords(in.State))
	}
	if in.Create {
		return checkHistory(cfg, &in.State.Repositories[0])
	}
	if in.Restore == "" {
		return nil
	}
	if len(in.Only) == 0 || len(in.Files) > 0 || lists.Count(in.Only, selection.IsApplicationSelector) < len(in.Only) {
		return refusal(cfg, "To refresh the copy: "+cmdline.ApplyRestore(cmdline.Latest).String(),
			"A copy is restored by whole applications, so -only takes only application.NAME, and -files is not possible")
	}
	for _, part := range in.Only {
		if name := strings.TrimPrefix(part, selection.ApplicationPrefix); !isSelected(cfg.Cluster.CopyOf, name) {
			return refusal(cfg, "Add it to applications in the copy_of block, or leave out -only.",
				"%s is not among the applications of this copy", name)
		}
	}
	if unset := cfg.Cluster.CopyOf.UnsetReplacements(); len(unset) > 0 {
		return refusal(cfg, "Set the variables that the copy_of block reads with env(), and plan again.",
			"The %s of %s %s not set", words.Plural(len(unset), "replacement", "replacements"), words.List(unset),
			words.Plural(len(unset), "is", "are"))
	}
	return nil
}

// checkHistory refuses to create a swarm that nothing could be restored into.
func checkHistory(cfg *schema.Config, r *state.Repository) *cluster.Unmet {
	if r.Looked != state.Present || len(r.Backups) > 0 { // The plan of the new swarm reports an unreadable repository.
		return nil
	}
	return refusal(cfg, "Check the repository's url, and the name of the cluster in the copy_of block.",
		"Repository %q has no backup of cluster %q", r.Name, cfg.HistoryName())
}

func goal(cfg *schema.Config) cluster.Goal {
	return cluster.Goal{Value: "restore the applications of " + cfg.HistoryName()}
}

func refusal(cfg *schema.Config, remedy, format string, args ...any) *cluster.Unmet {
	return &cluster.Unmet{Code: diag.CopyNotPlanned, About: goal(cfg), Remedy: remedy,
		Reason: words.Sentence(fmt.Sprintf(format, args...))}
}
