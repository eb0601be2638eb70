package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walhistory"
	"github.com/requeen/requeen/internal/world/effects/wal"
)

// HistoryOptions holds the flags of backup history.
type HistoryOptions struct {
	Since, Until, Table string
	ManyRows            int64
	ShowsAll            bool
}

func (opts HistoryOptions) query(now time.Time) (q walhistory.Query, _ error) {
	q = walhistory.Query{Table: opts.Table, ManyRows: opts.ManyRows}
	if opts.ManyRows < walhistory.LeastManyRows {
		return q, diag.Diagnostic{Severity: diag.Error,
			Summary: fmt.Sprintf("Changes of fewer than %d rows are not recorded", walhistory.LeastManyRows),
			Remedy:  fmt.Sprintf("use -min-rows=%d or more", walhistory.LeastManyRows)}
	}
	var sinceErr, untilErr error
	q.Since, sinceErr = parseTimeFlag("since", opts.Since, now)
	q.Until, untilErr = parseTimeFlag("until", opts.Until, now)
	if _, err := time.Parse(time.DateOnly, strings.TrimSuffix(opts.Since, " UTC")); err == nil || opts.Since == "yesterday" {
		q.Since = q.Since.AddDate(0, 0, -1) // A day is parsed as its end.
	}
	if opts.Until != "" && q.Until.Nanosecond() == 0 { // The list shows whole seconds.
		q.Until = q.Until.Add(time.Second - time.Microsecond)
	}
	return q, cmp.Or(sinceErr, untilErr)
}

// parseTimeFlag returns the zero time for "".
func parseTimeFlag(name, text string, now time.Time) (time.Time, error) {
	at, isTime := state.ParseBackupCutoffTime(text, now)
	if !isTime && text != "" {
		return at, diag.Diagnostic{Severity: diag.Error, Summary: cmdline.Flag(name, text) + " is not a time",
			Remedy: `name a time such as 2h, 3d, yesterday, 2026-03-10 or "2026-03-10 14:00"`}
	}
	return at, nil
}

// ShowHistory prints the transactions in a database's stored WAL that may have destroyed data, and how to undo the newest.
func (s *Commands) ShowHistory(ctx context.Context, database string, opts HistoryOptions) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	q, err := opts.query(s.Now().Local())
	if err != nil {
		return err
	}
	open, err := s.OpenRepositories(ctx, s.OnlyRepositoryName, "")
	if err != nil {
		return err
	}
	database = strings.TrimPrefix(database, state.DatabaseIDPrefix+".")
	places := cluster.WALRepositories(open.Config, database)
	repositories := lists.Filter(open.RepositoriesInConfigOrder(), func(r *repository.Repository) bool {
		return len(places) == 0 || s.OnlyRepositoryName != "" || slices.Contains(places, r.Name())
	})
	history, err := wal.ReadHistory(ctx, database, q, repositories...)
	if err != nil {
		return err
	}
	if history.Stored.To.IsZero() {
		if err := checkHasWAL(ctx, database, repositories); err != nil {
			return err
		}
	}
	if s.JSON {
		return terminal.WriteJSONLines(s.Out, history)
	}
	screen := s.Screen(s.Out)
	screen.All, screen.Advisor = opts.ShowsAll, s.restoreAdvisor(ctx, nil)
	screen.WriteWALHistory(database, q, history, open.Config.WALBackup(database) != nil)
	return nil
}

// checkHasWAL fails unless a repository has WAL of a database.
func checkHasWAL(ctx context.Context, database string, repositories []*repository.Repository) error {
	var names []string
	for _, repo := range repositories {
		streams, err := repo.WALStreams(ctx)
		if err != nil {
			return err
		}
		names = append(names, lists.Map(streams, func(s state.WALStream) string { return s.Database })...)
	}
	if slices.Contains(names, database) {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("No WAL of %q is stored", database),
		Detail: "WAL is stored for the PostgreSQL services and containers in a point_in_time block.",
		Remedy: words.DidYouMean(database, lists.SortedUnique(names), "to see between which backups rows were lost: requeen backup rows")}
}
