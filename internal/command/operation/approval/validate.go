package approval

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Validate returns an error for a value of -approve that is no code, or that names something which does not exist. It
// opens the workspace and observes only if a value requires that, and returns what it has observed.
func Validate(
	ctx context.Context, ws *workspace.Workspace, observer *observation.Observer, codes []string,
) (observation.Knowledge, error) {
	v := validator{ws: ws, tracker: observer.Track(observation.Knowledge{})}
	for _, value := range codes {
		if err := v.checkApproveValue(ctx, value); err != nil {
			return v.tracker.Knowledge, err
		}
	}
	return v.tracker.Knowledge, nil
}

type validator struct {
	ws      *workspace.Workspace
	tracker *observation.Tracker
}

func (v validator) checkApproveValue(ctx context.Context, value string) error {
	code, subject, hasSubject := strings.Cut(value, ":")
	_, isCode := diag.Lookup(code)
	var checkSubject func(context.Context, string) error
	switch {
	case value == "", code == "step" && hasSubject, isCode && !hasSubject:
		return nil
	case code == diag.ServicesDown:
		checkSubject = v.checkWorkloadIDExists
	case code == diag.DataLeftBehind:
		checkSubject = v.checkDataIDExists
	case code == diag.DataShrunk:
		checkSubject = v.checkSourceIsInSomeBackup
	case code == diag.HostForked:
		checkSubject = v.checkNodeIsDeclared
	default:
		return diag.Diagnostic{Severity: diag.Error, Code: diag.NameUnmatched,
			Summary: fmt.Sprintf("There is no code %q", value), Detail: "Nothing was changed.",
			Remedy: "copy the codes for -approve from the plan: requeen plan"}
	}
	if err := v.ws.Open(); err != nil {
		return err
	}
	return checkSubject(ctx, subject)
}

func (v validator) checkNodeIsDeclared(_ context.Context, name string) error {
	if v.ws.Config().Node(name) != nil {
		return nil
	}
	names := lists.Map(v.ws.Config().Nodes, func(n schema.Node) string { return n.Name })
	return diag.Diagnostic{Severity: diag.Error, Code: diag.NameUnmatched,
		Summary: fmt.Sprintf("-approve names %q, which is no node", name), Detail: "Nothing was changed.",
		Remedy: words.DidYouMean(name, names, "copy the command from the problem: requeen status")}
}

// checkWorkloadIDExists refuses the ID of a service or container that neither exists nor has a pending check. It refuses nothing
// while the swarm does not answer.
func (v validator) checkWorkloadIDExists(ctx context.Context, id string) error {
	st, err := v.tracker.Observe(ctx)
	if err != nil || st.Swarm == nil {
		return err
	}
	ids := lists.Map(observation.PendingChecks(st.Swarm).Debts, state.Debt.ID)
	if slices.Contains(ids, id) {
		return nil
	}
	if name, isService := strings.CutPrefix(id, "service."); isService && st.Swarm.Application(name) != nil {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.NameUnmatched,
		Summary: fmt.Sprintf("-approve names %q, which has no pending check", id), Detail: "Nothing was changed.",
		Remedy: words.DidYouMean(id, ids, "copy the command from the problem: requeen status")}
}

// checkDataIDExists refuses an ID that is neither a service's data nor in a backup. It refuses nothing while the swarm does not answer.
func (v validator) checkDataIDExists(ctx context.Context, id string) error {
	st, err := v.tracker.ObserveStorage(ctx)
	if err != nil || st.Swarm == nil {
		return err
	}
	ids := lists.Map(cluster.Join(v.ws.Config(), st).Homes.All(), func(h cluster.Home) string { return h.ID })
	for _, pending := range observation.PendingChecks(st.Swarm).Debts {
		for _, volume := range pending.Volumes {
			ids = append(ids, state.DataVolume+"."+volume.Volume)
		}
	}
	for _, r := range cluster.PendingRestores(st) {
		ids = append(ids, r.Sources...)
	}
	if slices.Contains(ids, id) {
		return nil
	}
	for _, r := range v.ws.Config().Repositories { // the data of a removed service or a container has no home
		if stored, _ := v.backedUpSourceIDs(ctx, r); slices.Contains(stored, id) {
			return nil
		}
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.NameUnmatched,
		Summary: fmt.Sprintf("-approve names the data %q, which no service uses", id), Detail: "Nothing was changed.",
		Remedy: words.DidYouMean(id, lists.SortedUnique(ids), "copy the command from the problem: requeen status")}
}

// checkSourceIsInSomeBackup refuses a source that no backup lists. It refuses nothing while a repository can't be read.
func (v validator) checkSourceIsInSomeBackup(ctx context.Context, source string) error {
	var ids []string
	for _, r := range v.ws.Config().Repositories {
		stored, err := v.backedUpSourceIDs(ctx, r)
		matchesSource := func(id string) bool { return state.AnyPatternMatchesID([]string{source}, id) }
		if err != nil || slices.ContainsFunc(stored, matchesSource) {
			return nil
		}
		ids = append(ids, stored...)
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.NameUnmatched,
		Summary: fmt.Sprintf("-approve names %q, which is in no backup", source), Detail: "Nothing was changed.",
		Remedy: words.DidYouMean(source, lists.SortedUnique(ids), "copy the command from the problem: requeen status")}
}

// backedUpSourceIDs returns the IDs of the sources in a repository's backups.
func (v validator) backedUpSourceIDs(ctx context.Context, r schema.Repository) (ids []string, err error) {
	options := v.ws.RepositoryOptions(v.ws.Config(), r, v.ws.JournalRoot())
	options.NoNewBackups = true
	repo, err := repository.Open(ctx, options)
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	backups, err := repo.List(ctx)
	for _, b := range backups {
		ids = append(ids, lists.Map(b.Data, state.BackupData.ID)...)
	}
	return ids, err
}
