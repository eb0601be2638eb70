package operation

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/report/advice"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// Judgement is a verdict with the cluster that it is about.
type Judgement struct {
	verdict.Report
	Cluster *cluster.Cluster
}

// Outcome is what a session knows after its last run.
type Outcome struct {
	Config      *schema.Config
	At          time.Time
	Seen        *state.State // the last observation
	Inventoried *state.State // the last one with the applications' data; nil once a run has changed more than backups
	Made        []state.Backup
	LeftOut     map[string][]apply.LeftOut // by the IDs of Made
	Damage      []repository.Finding

	checkers   *checkerCache
	checkerKey checkerKey
}

// Outcome contacts nothing.
func (s *Session) Outcome() Outcome { return s.outcomeWith(s.made, s.leftOut) }

func (s *Session) outcomeWith(made []state.Backup, leftOut map[string][]apply.LeftOut) Outcome {
	s.storages.mu.Lock()
	defer s.storages.mu.Unlock()
	return Outcome{Config: s.cfg, At: s.Now(), Seen: s.seen, Inventoried: withAccepted(s.inventoried, s.givenUp()),
		Made: made, LeftOut: leftOut, Damage: slices.Clone(s.storages.findings),
		checkers: &s.checkers, checkerKey: s.checkerKey(made)}
}

func (s *Session) verdictWith(made []state.Backup, leftOut map[string][]apply.LeftOut) Judgement {
	return s.outcomeWith(made, leftOut).Verdict()
}

// Verdict judges the last observation, with the backups that were made since.
func (o Outcome) Verdict() Judgement {
	var st state.State
	if seen := cmp.Or(o.Inventoried, o.Seen); seen != nil {
		st = *seen
	}
	if o.Inventoried == nil { // then only the backups say which applications there are
		st.Swarm = nil
	}
	st.Repositories = slices.Clone(st.Repositories)
	unread := map[string]string{}
	for _, b := range o.Made {
		if block := o.Config.Backup(b.Backup); block != nil {
			addBackup(&st, block.Places(), b)
		}
		for _, left := range o.LeftOut[b.ID] {
			unread[left.Source] = left.Reason
		}
	}
	o.addMarks(&st)
	c, now := cluster.Join(o.Config, &st), o.At.UTC()
	report := verdict.Judge(verdict.Input{Cluster: c, Needs: c.DueBackups.Needs(now, nil), Now: now, Unread: unread})
	newChecker := advice.ForNow
	if o.Inventoried == nil {
		newChecker = advice.ForLater
	}
	checker := o.checkers.shared(o.checkerKey, newChecker(plan.Input{Config: o.Config, State: &st, Now: now}))
	return Judgement{report.WithRemedies(checker.Text), c}
}

// addBackup lists a backup in the first of its block's repositories that could be read.
func addBackup(st *state.State, places []string, b state.Backup) {
	at := slices.IndexFunc(st.Repositories, func(r state.Repository) bool { return slices.Contains(places, r.Name) && r.Looked == state.Present })
	if at < 0 {
		st.Repositories = slices.Insert(lists.Filter(st.Repositories, func(r state.Repository) bool { return r.Name != places[0] }), 0, state.Repository{Name: places[0], Looked: state.Present})
		at = 0
	}
	r := &st.Repositories[at]
	r.Backups = append([]state.Backup{b}, lists.Filter(r.Backups, func(o state.Backup) bool { return o.ID != b.ID })...)
}

// blocksOf returns the blocks of which a run has made a backup.
func blocksOf(result apply.Result) (names []string) {
	for _, b := range result.Backups {
		if b.Kind == state.KindRegular {
			names = lists.AppendNew(names, b.Backup)
		}
	}
	return names
}

// verdictAfter judges the end of a run that has made a backup. The plan's own observation serves where the run has
// changed nothing else.
func (s *Session) verdictAfter(ctx context.Context, result apply.Result) Judgement {
	if s.inventoried == nil && ctx.Err() == nil {
		_, _ = s.ObserveWith(ctx, observe.Options{Storage: true}) // without it the verdict rests on the backups
	}
	return s.verdictWith(result.Backups, result.LeftOut)
}

// unplanned returns a sentence for each application that a run's backups lack although no step has failed.
func (s *Session) unplanned(ctx context.Context, p *plan.Plan, result apply.Result) (texts []string) {
	made := lists.Filter(result.Backups, func(b state.Backup) bool { return b.Kind == state.KindRegular || b.Kind == state.KindQuick })
	if len(made) == 0 || p.Recovery != nil {
		return nil
	}
	for _, f := range s.verdictAfter(ctx, result).Flaws {
		if f.IsBackupGap() && slices.ContainsFunc(made, func(b state.Backup) bool { return f.Concerns(b.Backup, b.Only) }) {
			texts = lists.AppendNew(texts, f.Text()+". "+words.Sentence(f.Remedy()))
		}
	}
	return texts
}

// showVerdict ends the output of a run that has made a backup.
func (s *Session) showVerdict(ctx context.Context, p *plan.Plan, result apply.Result) {
	blocks := blocksOf(result)
	if len(blocks) == 0 {
		return
	}
	s.verdictAfter(ctx, result) // which may observe anew
	s.nameReportedTables(ctx, s.inventoried, result.Backups)
	v := s.verdictWith(result.Backups, result.LeftOut)
	switch {
	case s.JSON || p.Recovery != nil:
	case !v.Cluster.Quorum.IsSwarmUsable(): // the backups alone know no undeclared node
		s.Sayf("\nThe swarm could not be observed after the backup, so it is not known whether all applications are protected. To check: requeen status\n")
	default:
		alarming := lists.Filter(v.Applications, verdict.Application.IsAlarming)
		s.result.atRisk = lists.Map(alarming, func(a verdict.Application) string { return a.Name })
		dir := s.Chdir
		if s.scheduledOn != "" { // a schedule's copy of the configuration has no identity, so it can't restore
			dir = ""
		}
		s.Screen(s.Out).Verdict(v.Applications, lists.Filter(slices.Concat(v.Flaws, v.NewChanges()), func(f verdict.Flaw) bool { return slices.Contains(blocks, f.Block) }), dir)
	}
}

// showAccepted names the suspect copies that an approval covers, before anything runs.
func (s *Session) showAccepted(opts ApplyOptions) {
	if s.JSON {
		return
	}
	for _, f := range s.acceptedFlaws(opts.Approve) {
		s.Sayf("Accepted (%s): %s.\n", diag.DataShrunk, f.Reason())
	}
}

// acceptedFlaws returns the suspect copies of the last observation that some approvals cover.
func (s *Session) acceptedFlaws(approvals []string) (flaws []verdict.Flaw) {
	if len(approvals) == 0 {
		return nil
	}
	approval := apply.Approval{Codes: approvals}
	for _, f := range s.verdictWith(nil, nil).Flaws {
		if f.Kind == verdict.Suspect && approval.Accepts(f.Sources[0]) {
			flaws = append(flaws, f)
		}
	}
	return flaws
}

// statusSizeTime is how long hosts may take to measure what no backup holds.
const statusSizeTime = time.Second

// Judge looks and judges.
func (s *Session) Judge(ctx context.Context, t status.Thresholds) (*status.Report, error) {
	return s.JudgeWith(ctx, t, &RepositorySizes{measuredAt: s.Now()}) // only status shows the sizes
}

func (s *Session) JudgeWith(ctx context.Context, t status.Thresholds, sizes *RepositorySizes) (*status.Report, error) {
	runs, err := s.InterruptedRuns()
	if err != nil {
		return nil, err
	}
	now := s.Now()
	st, err := s.ObserveWith(ctx, observe.Options{VolumeHolders: true, Storage: true, SizeTime: statusSizeTime, Usage: s.only == "" && sizes.isDue(now)})
	if err != nil {
		return nil, err
	}
	sizes.update(st, now)
	s.nameReportedTables(ctx, st, nil)
	in := status.Input{Config: s.cfg, State: st, Now: s.Now().UTC(), ToolVersion: s.Version, Thresholds: t, Here: s.here(st)}
	for _, c := range runs {
		in.Unfinished = append(in.Unfinished, status.Run{Digest: c.Digest, Dir: c.Dir, BeganAt: c.BeganAt, Running: c.Running, Replaced: c.replaced() && !c.Plan.Stands(st)})
	}
	return status.Judge(in)
}
