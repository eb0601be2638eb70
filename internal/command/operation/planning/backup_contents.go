package planning

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// maxBackupsDecryptedPerRecovery limits how many backups a command decrypts for a recovery. It tries the next one
// whenever a backup turns out to be damaged.
const maxBackupsDecryptedPerRecovery = 4

// decryptRecoveryBackup decrypts the backup from which a plan restores the swarm, unless that was tried already or this
// machine lacks the keys. It reports whether st has changed.
func (b *builder) decryptRecoveryBackup(ctx context.Context, p *document.Plan, st *state.State) bool {
	openings := b.ws.DecryptedBackupCache().DecryptionResultByBackup
	if !restoresSwarm(p) || len(openings) >= maxBackupsDecryptedPerRecovery {
		return false
	}
	ref := workspace.BackupRef{Repository: p.Recovery.Repository, ID: p.Recovery.Backup}
	backup := ref.FindInObservation(st)
	if !b.canDecrypt(ref, backup) || backup.Opening != nil {
		return false
	}
	b.noticef("Decrypting backup %s from repository %s …\n", ref.ID, ref.Repository)
	opening, specs := b.decrypt(ctx, ref, *backup)
	if ctx.Err() != nil {
		return false
	}
	if specs != nil {
		b.decryptedSpecsByBackup[ref] = specs
	}
	state.MarkEndedDatabaseServersStopped(opening.Applications(), st.ServerNames())
	openings[ref], backup.Opening = opening, opening
	if opening.Store == nil {
		st.Parts = nil // they were compared with this backup, and the next plan may choose another
	}
	return true
}

// canDecrypt reports whether a backup was observed, lies in a declared repository, and has its keys on this machine.
func (b *builder) canDecrypt(ref workspace.BackupRef, backup *state.Backup) bool {
	declared := b.ws.Config().Repository(ref.Repository)
	return backup != nil && declared != nil && workspace.CanDecrypt(b.ws.Config(), *declared, backup)
}

func (b *builder) decrypt(ctx context.Context, ref workspace.BackupRef, backup state.Backup) (*state.Opening, []state.Spec) {
	repo, err := b.ws.OpenObservedRepository(ctx, *b.ws.Config().Repository(ref.Repository))
	if err != nil {
		return &state.Opening{Problem: &state.Problem{Text: err.Error()}}, nil
	}
	defer func() { _ = repo.Close() }()
	var key []byte
	if backup.Autolocked {
		key = workspace.UnlockKey(b.ws.Config())
	}
	return contents.OpenContents(ctx, repo.WithSalvage(b.ws.NewSalvage(nil)), backup, key)
}

// compareSwarmWithDecryptedBackup decrypts the backup from which a plan restores single objects, and compares it with
// the swarm. It reports whether st has changed.
func (b *builder) compareSwarmWithDecryptedBackup(ctx context.Context, p *document.Plan, st *state.State) bool {
	if p.Opens == nil || b.ws.HostConnections() == nil || ctx.Err() != nil {
		return false
	}
	ref := workspace.BackupRef{Repository: p.Opens.Repository, ID: p.Opens.ID}
	parts := state.Parts{Repository: ref.Repository, Backup: ref.ID}
	backup := ref.FindInObservation(st)
	if !b.canDecrypt(ref, backup) {
		parts.Problem = &state.Problem{
			Text: "this machine does not have the repository's key (identity), " +
				"or the unlock key from the time of the backup",
			Remedy: "Set identity in the repository block, and cluster.unlock_key if the swarm was auto-locked."}
		st.Parts = append(st.Parts, parts)
		return true
	}
	b.noticef("Decrypting backup %s from repository %s …\n", ref.ID, ref.Repository)
	err := b.readBackupAndSwarmObjects(ctx, p, st, backup, &parts)
	if ctx.Err() != nil {
		return false
	}
	if err != nil {
		parts.Damaged = errors.As(err, new(*contents.DamagedError))
		parts.Problem = &state.Problem{Text: err.Error()}
		if d, is := errors.AsType[diag.Diagnostic](err); is {
			parts.Problem = &state.Problem{Text: words.Clause(d.Summary) + ". " + d.Detail, Remedy: d.Remedy}
		}
	}
	st.Parts = append(st.Parts, parts)
	return true
}

// readBackupAndSwarmObjects fills parts with a backup's objects, and with those of the swarm that they would be
// restored into: the running one, or the one that the plan restores first.
func (b *builder) readBackupAndSwarmObjects(
	ctx context.Context, p *document.Plan, st *state.State, backup *state.Backup, parts *state.Parts,
) (err error) {
	reader := b.ws.SharedCachingEffects().Contents
	if restoresSwarm(p) {
		parts.Held, parts.Live, err = reader.ComparedBackups(ctx, parts.Repository, parts.Backup,
			p.Recovery.Repository, p.Recovery.Backup)
		return err
	}
	chooseSecrets := func(held, live []state.Spec) map[string]string {
		return secretsToCompare(b.request, backup, &state.Parts{Held: held, Live: live})
	}
	parts.Held, parts.Live, err = reader.Compared(ctx, parts.Repository, parts.Backup, p.SwarmID, chooseSecrets)
	if err != nil {
		return err
	}
	b.addDependencies(ctx, st, backup, parts)
	b.addContainerChanges(ctx, backup, parts)
	complete := previousBackupOfAllApplications(st.Repository(parts.Repository).Backups, backup)
	parts.Copied, err = reader.CopiedWorkloads(ctx, parts.Repository, backup, complete)
	return err
}

// secretsToCompare returns the secrets that a request restores or needs, and those of the backup's database servers.
func secretsToCompare(r Request, b *state.Backup, parts *state.Parts) map[string]string {
	names := map[string]string{}
	if servers := lists.Map(b.ServerNames(), func(name string) string { return "service." + name }); len(servers) > 0 {
		names = plan.SecretsToCompare(servers, nil, parts)
	}
	maps.Copy(names, plan.SecretsToCompare(r.Only, r.Exclude, parts))
	return names
}

// addDependencies adds the applications' dependencies to parts. A restore can do without them, so a failure is a warning.
func (b *builder) addDependencies(ctx context.Context, st *state.State, backup *state.Backup, parts *state.Parts) {
	reader := b.ws.SharedCachingEffects().Contents
	complete := previousBackupOfAllApplications(st.Repository(parts.Repository).Backups, backup)
	var heldErr, liveErr error
	parts.HeldUses, parts.HeldAttachments, heldErr = reader.HeldDependencies(ctx, parts.Repository, backup, complete)
	if manager := cluster.Join(b.ws.Config(), st).Quorum.PreferredManager(); manager != nil {
		parts.LiveUses, parts.LiveAttachments, liveErr = reader.LiveDependencies(ctx, manager.Declared.Name, st.Hosts)
	}
	if err := errors.Join(heldErr, liveErr); err != nil && ctx.Err() == nil {
		b.ws.Screen(b.ws.Err).Diagnostics(diag.Diagnostics{{Severity: diag.Warning,
			Summary: "The plan may not list all dependencies of the applications", Detail: words.Sentence(err.Error()),
			Remedy: "check whether a database must be rolled back together with them"}})
	}
}

// previousBackupOfAllApplications returns the newest readable backup of all applications that precedes b in its block, or nil.
func previousBackupOfAllApplications(backups []state.Backup, b *state.Backup) (last *state.Backup) {
	for _, o := range backups {
		isEarlier := o.Backup == b.Backup && o.ID < b.ID
		if !isEarlier || o.IsPartial() || o.Problem != nil {
			continue
		}
		if last == nil || o.ID > last.ID {
			last = &o
		}
	}
	return last
}

// addContainerChanges adds to parts how the containers of the requested applications, and those of database servers,
// differ from a backup. Without an answer the advice on panels and passwords is only less exact, so a failure is ignored.
func (b *builder) addContainerChanges(ctx context.Context, backup *state.Backup, parts *state.Parts) {
	parts.ContainerChanges = map[string][]string{}
	wanted := lists.Filter(backup.Containers, func(c state.BackupContainer) bool {
		return state.AnyPatternMatchesID(b.request.Only, "application."+c.Application) ||
			slices.Contains(backup.ServerNames(), c.Name)
	})
	reader := b.ws.SharedCachingEffects().Contents
	for _, onNode := range words.GroupBy(wanted, func(c state.BackupContainer) string { return c.Node }) {
		ids := lists.Map(onNode, state.BackupContainer.ID)
		held, live, _ := reader.BackedUpAndLiveContainerSpecs(ctx, parts.Repository, backup.ID, onNode[0].Node, ids)
		for i := range live {
			if live[i].Name != "" {
				parts.ContainerChanges[ids[i]] = specdiff.DifferingFieldPaths(held[i], live[i])
			}
		}
	}
}

// findRequestedFilesInBackup looks up the files of -files in their backup, and reports whether st has changed.
func (b *builder) findRequestedFilesInBackup(ctx context.Context, p *document.Plan, st *state.State) bool {
	step := lists.FindPointer(p.Steps, func(step *document.Step) bool {
		return step.Kind == document.RestoreFiles && len(step.DataRestore.Routes) == 0
	})
	if step == nil || len(st.Chosen) > 0 {
		return false
	}
	r := step.DataRestore
	b.noticef("Looking for the files in backup %s …\n", r.Backup)
	choice := archive.NewSelection(r.Paths)
	err := CountAndSizeSelectedFiles(ctx, b.ws, workspace.BackupRef{Repository: step.Repository, ID: r.Backup},
		r.Kind+"."+r.Name, choice)
	chosen := state.ChosenFiles{Backup: r.Backup, Files: choice.FileCount, Bytes: choice.Bytes}
	var missing *archive.MissingPathsError
	var unlinked *archive.UnselectedLinkTargetError
	switch {
	case errors.As(err, &missing):
		chosen.Missing = missing.Paths
	case errors.As(err, &unlinked):
		chosen.Link, chosen.LinkTarget = unlinked.Path, unlinked.Target
	case err != nil:
		chosen.Problem = &state.Problem{Text: err.Error()}
		if ds := terminal.ErrorDiagnostics(err); len(ds) > 0 {
			text := strings.TrimSpace(words.Sentence(ds[0].Summary) + " " + ds[0].Detail)
			chosen.Problem = &state.Problem{Code: ds[0].Code, Text: text, Remedy: ds[0].Remedy}
		}
	}
	st.Chosen = append(st.Chosen, chosen)
	return true
}

// CountAndSizeSelectedFiles reads one source of a backup, and adds the number and the size of the chosen files to choice.
func CountAndSizeSelectedFiles(
	ctx context.Context, ws *workspace.Workspace, ref workspace.BackupRef, source string, choice *archive.Selection,
) error {
	repo, err := ws.OpenObservedRepository(ctx, *ws.Config().Repository(ref.Repository))
	if err != nil {
		return err
	}
	defer func() { _ = repo.Close() }()
	b, err := repo.GetBackup(ctx, ref.ID)
	if err != nil {
		return err
	}
	held, err := catalog.SingleSourceNamed(&b, source)
	if err != nil {
		return err
	}
	return repo.WithSalvage(ws.NewSalvage(ws.Config().Repositories)).WriteSelectedFiles(ctx, b.ID, *held, choice, nil)
}

// findApplicationPathsInSharedDirs answers a plan's queries for the applications' paths in shared directories, and
// reports whether st has changed.
func (b *builder) findApplicationPathsInSharedDirs(ctx context.Context, p *document.Plan, st *state.State) bool {
	if len(p.OwnedQueries) == 0 || b.ws.HostConnections() == nil {
		return false
	}
	for _, query := range p.OwnedQueries {
		paths, err := b.ws.SharedCachingEffects().Contents.RestorableApplicationPaths(ctx, query, st.Host(query.Node).Storage)
		answer := state.OwnedAnswer{OwnedQuery: query, Paths: paths}
		if err != nil {
			answer.Problem = &state.Problem{Text: workspace.DescribeErrorWithoutRemedy(err)}
		}
		st.Owned = append(st.Owned, answer)
	}
	return true
}
