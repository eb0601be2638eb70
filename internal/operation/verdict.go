package operation

import (
	"cmp"
	"context"
	"slices"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/observe"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/verdict"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// judged is a verdict with the cluster that it is about.
type judged struct {
	verdict.Report
	cluster *cluster.Cluster
}

// verdictWith judges the last observation, with the backups that were made since. It contacts nothing.
func (s *Session) verdictWith(made []state.Backup, leftOut map[string][]apply.LeftOut) judged {
	var st state.State
	if seen := cmp.Or(s.inventoried, s.seen); seen != nil {
		st = *seen
	}
	if s.inventoried == nil { // then only the backups say which applications there are
		st.Swarm = nil
	}
	st.Repositories = slices.Clone(st.Repositories)
	unread := map[string]string{}
	for _, b := range made {
		if block := s.cfg.Backup(b.Backup); block != nil {
			addBackup(&st, block.Places(), b)
		}
		for _, left := range leftOut[b.ID] {
			unread[left.Source] = left.Reason
		}
	}
	s.storages.addMarks(&st)
	c, now := cluster.Join(s.cfg, &st), s.Now().UTC()
	return judged{verdict.Judge(verdict.Input{Cluster: c, Needs: c.Needs(now, nil), Now: now, Unread: unread}), c}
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
func (s *Session) verdictAfter(ctx context.Context, result apply.Result) judged {
	if s.inventoried == nil && ctx.Err() == nil {
		_, _ = s.look(ctx, observe.Options{Storage: true}) // without it the verdict rests on the backups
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
		hadNoStep := f.Kind == verdict.Undeclared || f.Kind == verdict.Homeless
		if hadNoStep && f.State == verdict.NotProtected && slices.ContainsFunc(made, func(b state.Backup) bool { return concerns(f, &b) }) {
			texts = lists.AppendNew(texts, f.Text()+". "+words.Sentence(f.Remedy()))
		}
	}
	return texts
}

// concerns reports whether a flaw is of a backup's block or, for a quick one, of its applications.
func concerns(f verdict.Flaw, b *state.Backup) bool {
	if b.Kind == state.KindQuick {
		return state.Includes(b.Only, f.Applications...)
	}
	return f.Block == b.Backup
}

// showVerdict ends the output of a run that has made a backup.
func (s *Session) showVerdict(ctx context.Context, p *plan.Plan, result apply.Result) {
	blocks := blocksOf(result)
	if len(blocks) == 0 {
		return
	}
	v := s.verdictAfter(ctx, result)
	switch {
	case s.JSON || p.Recovery != nil:
	case !v.cluster.Usable(): // the backups alone know no undeclared node
		s.tell("\nThe swarm could not be observed after the backup, so it is not known whether all applications are protected. To check: requeen status\n")
	default:
		s.Screen(s.Out).Verdict(v.Applications, lists.Filter(v.Flaws, func(f verdict.Flaw) bool { return slices.Contains(blocks, f.Block) }))
	}
}

// showAccepted names the suspect copies that an approval covers, before anything runs.
func (s *Session) showAccepted(opts ApplyOptions) {
	if s.JSON || len(opts.Approve) == 0 {
		return
	}
	approval := apply.Approval{Codes: opts.Approve}
	for _, f := range s.verdictWith(nil, nil).Flaws {
		switch {
		case f.Kind != verdict.Suspect:
		case approval.Accepts(f.Sources[0]):
			s.tell("Accepted (%s): %s.\n", diag.DataShrunk, f.Reason())
		default:
			s.tell("Not accepted (%s): %s.\n", diag.DataShrunk, f.Reason())
		}
	}
}
