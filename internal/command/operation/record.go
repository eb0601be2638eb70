package operation

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statemgr"
)

func (s *Session) stateManager() statemgr.Manager {
	return statemgr.Manager{Backend: s.runWorld().Shapes, Force: s.promised().mayReplaceRecord,
		OnCopyError: func(node string, err error) { s.warnOfRecord("The state record was not copied to "+node, err) }}
}

func addPending(owed state.Owed) func(*statemgr.Record) {
	return func(record *statemgr.Record) { record.Pending = health.Merge(&record.Pending, owed) }
}

// updateRecord changes the state record during a run.
func (s *Session) updateRecord(ctx context.Context, st *state.State, change func(*statemgr.Record)) error {
	return explainRecordError(s.stateManager().Update(ctx, st, change))
}

// persistRecord changes the state record at the end of a command. It retries for as long as an election takes.
func (s *Session) persistRecord(ctx context.Context, st *state.State, change func(*statemgr.Record)) error {
	manager := s.stateManager()
	if manager.IsCurrent(st, change) {
		return nil
	}
	var err error
	interruption := health.Poll(ctx, realClock{}, time.Now().Add(electionPatience), time.Second, func() (bool, error) {
		err = manager.Update(ctx, st, change)
		return err == nil || s.interrupted || errors.As(err, new(*statemgr.UnusableError)), nil
	})
	if interruption != nil {
		return interruption
	}
	return explainRecordError(err)
}

// requireUsableRecord refuses an action that stops applications before any of its steps writes the state record.
func (s *Session) requireUsableRecord(ctx context.Context) error {
	st := s.seen
	if st == nil { // a saved plan
		var err error
		if st, err = s.Side(s.cfg).Observe(ctx); err != nil {
			return err
		}
	}
	if st.Swarm == nil || !st.Swarm.Record.IsUnusable() || s.promised().mayReplaceRecord {
		return nil
	}
	return recordProblem(cluster.UnusableRecord(st.Swarm.Record))
}

func (s *Session) warnOfRecord(summary string, err error) {
	warnings := terminal.Explain(err)
	for i, w := range warnings {
		warnings[i].Severity, warnings[i].Summary, warnings[i].Detail = diag.Warning, summary, cmp.Or(w.Detail, w.Summary)
	}
	s.Screen(s.Err).Diagnostics(warnings)
}

func explainRecordError(err error) error {
	var unusable *statemgr.UnusableError
	switch {
	case err == nil || IsInterruption(err):
		return err
	case errors.As(err, &unusable):
		return recordProblem(cluster.UnusableRecord(unusable.Info))
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.RecordUnusable, Summary: "The state record can't be written",
		Detail: words.Sentence(diag.Hide(err.Error())), Remedy: "repeat the command once the swarm accepts updates. To check the swarm: requeen status"}
}

func recordProblem(u *cluster.Unmet) error {
	return diag.Diagnostic{Severity: diag.Error, Code: u.Code, Summary: "The state record can't be used", Detail: u.Reason, Remedy: u.Remedy}
}

func isRecordError(err error) bool {
	var d diag.Diagnostic
	return errors.As(err, &d) && d.Code == diag.RecordUnusable
}
