package schedule

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestSafetyWarnsOfAWorseResult(t *testing.T) {
	month, week := state.Safety{Result: state.SafetySafe, Days: 30}, state.Safety{Result: state.SafetySafe, Days: 7}
	deletable, unreadable := state.Safety{Result: state.SafetyDeletable}, state.Safety{Result: state.SafetyUnknown}
	timeout := state.Safety{Result: state.SafetyUnknown, IsTransient: true}
	var history safetyHistory
	var warned []int
	for day, result := range []state.Safety{deletable, month, timeout, month, week, week, timeout, deletable, timeout, deletable, month, unreadable, deletable} {
		result.CheckedAt = time.Date(2026, 3, 1+day, 0, 0, 0, 0, time.UTC)
		before := history.Warning
		if history = history.withResult("bucket", result); history.Warning != "" && history.Warning != before {
			warned = append(warned, day)
		}
	}
	if want := []int{4, 7, 11, 12}; !slices.Equal(warned, want) {
		t.Errorf("warnings on the days %v, want %v", warned, want)
	}
}

func TestSafetyIsProbedDaily(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.WriteHeader(http.StatusForbidden)
	}))
	defer server.Close()
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	cfg := &schema.Config{Cluster: schema.Cluster{Name: "prod"}, Backups: []schema.Backup{{Name: "state", Repository: "bucket"}},
		Repositories: []schema.Repository{{Name: "bucket", URL: "s3://bucket?endpoint=" + server.URL, Plaintext: true}}}
	journal := t.TempDir()
	for hour := range 48 {
		s := newRunner(t, cfg)
		s.JournalDir = journal
		s.Now = func() time.Time { return time.Date(2026, 3, 1, hour, 0, 0, 0, time.UTC) }
		s.probeBucketDeletionSafetyDaily(t.Context(), "state")
	}
	if requests.Load() != 2 {
		t.Errorf("%d requests in two days", requests.Load())
	}
}

func TestADamagedHistoryHidesNoWorseResult(t *testing.T) {
	const url = "s3://bucket"
	s := newRunner(t, &schema.Config{Repositories: []schema.Repository{{Name: "bucket", URL: url}}})
	safe, deletable := state.Safety{Result: state.SafetySafe}, state.Safety{Result: state.SafetyDeletable}
	for _, results := range []map[string]state.Safety{nil, {status.DeletionSafetyKey(url): safe}} {
		h := s.rebuildDamagedSafetyHistory(results)["bucket"]
		if h.withResult("bucket", deletable).Warning == "" || h.withResult("bucket", safe).Warning != "" {
			t.Errorf("with the results %v, the history is %+v", results, h)
		}
	}
}
