package ui

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walhistory"
	"github.com/requeen/requeen/schema"
)

// walStore adds a database whose WAL is stored from its backup at 03:00 until 11:00.
type walStore struct{ fakeStore }

func (s walStore) Overview(ctx context.Context, mayRenew bool) Overview {
	o := s.fakeStore.Overview(ctx, mayRenew)
	o.Config.Backups[0].PointInTime = &schema.PointInTime{Databases: []string{"shop_db"}}
	r := &o.Repositories[0]
	r.Backups[0].Data[0].Databases = []state.Database{{Kind: state.PostgreSQL, Name: "shop_db", Method: state.ByBaseBackup,
		Directory: ".", WAL: &state.WALBase{Timeline: 1, End: 2 << 24, EndedAt: r.Backups[0].TakenAt}}}
	r.WAL = []state.WALStream{{Database: "shop_db", ID: "a", Timeline: 1, SegmentBytes: 1 << 24,
		Batches: []state.WALBatch{{Start: 1 << 24, End: 9 << 24, Until: today.Add(-time.Hour)}}}}
	return o
}

func (walStore) History(context.Context, string) (walhistory.History, error) {
	deletion := func(at time.Time, table string) walhistory.Transaction {
		return walhistory.Transaction{CommittedAt: at, RestoreTo: at, Database: "shop",
			Changes: []walhistory.Change{{Action: walhistory.Deleted, Table: table, Rows: 9000}}}
	}
	return walhistory.History{
		Stored: walhistory.Span{From: today.Add(-11 * time.Hour), To: today.Add(-time.Hour)},
		Transactions: []walhistory.Transaction{
			deletion(today.Add(-2*time.Hour+time.Microsecond), "orders"), deletion(today.Add(-10*time.Hour), hostile),
		},
		Unknown: []walhistory.Span{{From: today.Add(-5 * time.Hour), To: today.Add(-4 * time.Hour), Reason: "it has no summary"}},
	}, nil
}

func TestWindowsAndTransactionsHaveTheirCommands(t *testing.T) {
	s := NewServer(walStore{})
	application := get(t, s, "localhost", s.SecretPath()+"application?name=shop").Body.String()
	expectTexts(t, application, `href="transactions?database=shop_db"`)
	expectTexts(t, textOf(application), "requeen apply -restore=2026-03-10T11:00:00Z -only=database.shop_db")

	document := get(t, s, "localhost", s.SecretPath()+"transactions?database=shop_db").Body.String()
	text := textOf(document)
	expectTexts(t, text, "Deleted 9,000 rows of orders", "unknown, because it has no summary",
		"requeen apply -restore=2026-03-10T10:00:00.000001Z -only=database.shop_db", "requeen backup dump 2026-03-10T10:00:00.000001Z")
	if strings.Count(text, "requeen apply") != 1 || strings.Contains(document, "<img") {
		t.Errorf("a time before the window is offered, or a name is markup:\n%s", text)
	}
}
