package planning

import (
	"context"

	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statefile"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Record observes the cluster once no other run is active, or once the waiter gives up. The workspace must be open.
func (p *Planner) Record(ctx context.Context, waiter *locking.Waiter) (*workspace.Recording, error) {
	for {
		planned, st, err := p.newBuilder(Basis{}, Request{}).planOnceQuorumIsKnown(ctx, optionsForAnyLaterPlan)
		if st == nil {
			return nil, err
		}
		if err != nil || DescribeOtherActiveRun(planned) == "" { // A pull request may repair what can't be planned.
			return p.newRecording(st)
		}
		hasTimeLeft, err := waiter.WaitForNextAttempt(ctx, DescribeOtherActiveRun(planned))
		if err != nil {
			return nil, err
		}
		if !hasTimeLeft {
			return p.newRecording(st)
		}
	}
}

func (p *Planner) newRecording(st *state.State) (*workspace.Recording, error) {
	ws := p.Workspace
	file, err := statefile.Encode(observe.RedactSecrets(st), ws.Version)
	r := &workspace.Recording{StateFile: file, ObservedAt: st.ObservedAt.UTC(),
		Environ:      schema.WithoutSecrets(ws.Environ(), ws.Config()),
		HasUnlockKey: ws.Config().Cluster.UnlockKey.Known()}
	for _, repository := range ws.Config().Repositories {
		if repository.Identity != "" {
			r.RepositoriesWithIdentity = append(r.RepositoriesWithIdentity, repository.Name)
		}
	}
	r.HelperSystems, r.HelperLacks = FindHelperProgramsForHostSystems(st)
	return r, err
}

// planFromRecording plans from the workspace's Recording. It fails if a live plan would observe or decrypt more, and so
// could have other effects.
func (b *builder) planFromRecording() (*document.Plan, error) {
	needs := func(reason string) error { return &workspace.NeedsLivePlanError{Reasons: []string{reason}} }
	switch options := b.request.observeOptions(b.ws.Config()); {
	case b.ws.AsOf != "":
		return nil, needs("-as-of reads an earlier state of the repository.")
	case b.request.CutOver:
		return nil, needs("A cut-over inspects the old and the new hosts.")
	case options.RebootNeeds:
		return nil, needs("The hosts have to be asked whether they need a reboot.")
	case len(options.Paths) > 0:
		return nil, needs("The directories to restore into have to be inspected.")
	}
	p, err := b.planFromObservationFile(b.ws.ObservationFromFile())
	if err == nil && (p.Opens != nil || len(p.OwnedQueries) > 0 || restoresSwarm(p)) {
		return nil, needs("The backup has to be decrypted to show what its restore changes.")
	}
	return p, err
}
