package wal

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state/walhistory"
	"github.com/requeen/requeen/internal/world/effects/wal/internal/waldump"
)

const (
	// catalogInterval is how often a summary has the complete catalog, so that names outlast the deletion of old WAL.
	catalogInterval = time.Hour
	// A batch waits for its summary for summaryTimeout, and a second more for each summaryBytesPerSecond of its size.
	summaryTimeout, summaryBytesPerSecond = 30 * time.Second, 8 << 20
)

// summarizer makes the summary of one batch.
type summarizer struct {
	client database.WALClient
	to     repository.WALArchive
	batch  waldump.Batch
	// firstSegment and lastSegment name the segments to read.
	firstSegment, lastSegment string
	// previous is what the batch before has left.
	previous repository.WALSummary
}

// startSummary begins the summary of r.last.Batch, and returns the function that waits for it. A summary that fails or takes
// too long only records that problem.
func (r *run) startSummary() func(context.Context) *repository.WALSummary {
	b := r.last.Batch
	s := summarizer{client: r.server.Client, to: r.to.repo.WAL(), previous: *cmp.Or(r.last.Summary, &repository.WALSummary{}),
		firstSegment: r.segmentName(b.Start), lastSegment: r.segmentName(b.End - 1)}
	if b.Until.IsZero() { // Its last record may end in the next batch.
		s.lastSegment = r.segmentName(b.End)
	}
	xmin, _, _ := strings.Cut(r.last.Snapshot, ":")
	oldestRunning, _ := strconv.ParseUint(xmin, 10, 64)
	s.batch = waldump.Batch{Start: b.Start, End: b.End, Open: s.previous.Open, OldestRunning: uint32(oldestRunning)}
	if forks := r.last.Stream.History; len(forks) > 0 {
		s.batch.Fork = forks[len(forks)-1].At
	}
	done := make(chan *repository.WALSummary, 1)
	go func() {
		summary, err := s.summarize(cmp.Or(b.Until, time.Now().UTC()))
		if err != nil {
			summary = &repository.WALSummary{Problem: "that WAL could not be summarized: " + words.LastLine(err.Error())}
		}
		done <- summary
	}()
	return func(ctx context.Context) *repository.WALSummary {
		ctx, cancel := context.WithTimeout(ctx, summaryTimeout+time.Duration((b.End-b.Start)/summaryBytesPerSecond)*time.Second)
		defer cancel()
		select {
		case summary := <-done:
			return summary
		case <-ctx.Done():
			return &repository.WALSummary{Problem: "that WAL could not be summarized in time"}
		}
	}
}

// carriedOver returns the part of a summary that the next batch with segments needs.
func carriedOver(s *repository.WALSummary) *repository.WALSummary {
	if s == nil {
		return nil
	}
	return &repository.WALSummary{Open: s.Open, CatalogAt: s.CatalogAt, CatalogIn: s.CatalogIn}
}

func (s summarizer) summarize(now time.Time) (*repository.WALSummary, error) {
	records, out := io.Pipe()
	go func() { _ = out.CloseWithError(s.client.PrintRecords(s.firstSegment, s.lastSegment, out)) }()
	result, err := waldump.Summarize(records, s.batch)
	if _ = records.Close(); err != nil {
		return nil, err
	}
	changed, needsAll := changedDatabases(result.Commits)
	if needsAll = needsAll || result.RenamesMany || now.Sub(s.previous.CatalogAt).Abs() >= catalogInterval; needsAll {
		changed = nil
	}
	catalogAt, catalogIn := s.previous.CatalogAt, s.previous.CatalogIn
	if needsAll || len(changed) > 0 {
		if result.Catalog, err = s.readCatalog(changed); err != nil { // The next batch tries again.
			catalogAt = time.Time{}
		} else if needsAll {
			catalogAt, catalogIn = now, s.batch.Start
		}
	}
	if result.Commits = withoutTemporaryTables(result.Summary); len(result.Commits) == 0 && !needsAll {
		result.Catalog = nil
	}
	summary, err := s.to.SealSummary(result.Summary)
	if err == nil {
		summary.Open, summary.CatalogAt, summary.CatalogIn = result.Open, catalogAt, catalogIn
	}
	return summary, err
}

// changedDatabases returns the OIDs of the databases whose relations some commits may have changed. mayBeAny reports that
// only an earlier batch shows the database of one.
func changedDatabases(commits []walhistory.Commit) (oids []string, mayBeAny bool) {
	for _, c := range commits {
		switch {
		case len(c.Continues) > 0 && len(c.Invalidated) > 0:
			mayBeAny = true
		case c.MayChangeDefinitions():
			oids = lists.AppendIfAbsent(oids, fmt.Sprint(c.Database))
		}
	}
	return oids, mayBeAny
}

// readCatalog reads the relations of the databases with the given OIDs, or of all if there are none.
func (s summarizer) readCatalog(oids []string) (*walhistory.Catalog, error) {
	var output bytes.Buffer
	if err := s.client.PrintCatalog(oids, &output); err != nil {
		return nil, err
	}
	catalog, lines := &walhistory.Catalog{}, json.NewDecoder(&output)
	if err := lines.Decode(catalog); err != nil {
		return nil, err
	}
	for {
		var read walhistory.Database
		if err := lines.Decode(&read); errors.Is(err, io.EOF) {
			return catalog, nil
		} else if err != nil {
			return nil, err
		}
		if d := lists.FindPointer(catalog.Databases, func(d *walhistory.Database) bool { return d.OID == read.OID }); d != nil {
			d.IsRead, d.Relations = true, read.Relations
		}
	}
}

// withoutTemporaryTables returns the commits without those that have only locked relations which the catalog lacks, and
// which no later commit has dropped. Some applications make a temporary table in every transaction.
func withoutTemporaryTables(s walhistory.Summary) (commits []walhistory.Commit) {
	if s.Catalog == nil {
		return s.Commits
	}
	isRead, isLasting := map[walhistory.OID]bool{}, map[walhistory.OID]bool{}
	for _, d := range s.Catalog.Databases {
		isRead[d.OID] = d.IsRead
		for _, r := range d.Relations {
			isLasting[r.OID] = true
		}
	}
	for _, c := range slices.Backward(s.Commits) {
		hasOnlyLocked := len(c.Removed)+len(c.Created)+len(c.Continues) == 0 && c.DroppedDatabase == 0 && c.ChangedRows() < s.LeastRows
		if hasOnlyLocked && isRead[c.Database] && !slices.ContainsFunc(c.Locked, func(oid walhistory.OID) bool { return isLasting[oid] }) {
			continue
		}
		for _, oid := range c.Locked {
			isLasting[oid] = true
		}
		commits = append(commits, c)
	}
	slices.Reverse(commits)
	return commits
}
