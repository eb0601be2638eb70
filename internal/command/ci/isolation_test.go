package ci

import (
	"testing"
	"time"
)

func TestIsolatedResultIsUntrusted(t *testing.T) {
	observedAt := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	answer := `{"Plan": {"Markdown": "a/b\n\r/merge\n ::stop-commands::x\n\u001b[2J", "PlannedAt": "2099-01-01T00:00:00Z"}}`
	got, err := decodeIsolatedResult([]byte(answer), observedAt)
	const want = "a/b\n\u200b/merge\n :\u200b:stop-commands::x\n[2J\n"
	if err != nil || got.Plan.Markdown != want || !got.Plan.PlannedAt.Equal(observedAt) {
		t.Errorf("got %+v and error %v", got.Plan, err)
	}
	if got, err := decodeIsolatedResult([]byte("{}"), observedAt); err != nil || !got.Result.Failed {
		t.Errorf("an answer without a plan gives %+v and error %v", got, err)
	}
	for _, invalid := range []string{"", "text", `{"Other": 1}`, `{"Plan": {"Lifetime": -1}}`} {
		if _, err := decodeIsolatedResult([]byte(invalid), observedAt); err == nil {
			t.Errorf("%q is accepted", invalid)
		}
	}
}
