package repository

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store/storetest"
)

var openedAt = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func TestRecordOpened(t *testing.T) {
	t.Parallel()
	r, root := newRepository(t)
	if err := r.RecordChecked(ctx, testID, "", true, openedAt); err == nil {
		t.Error("a backup that is not there was opened")
	}
	if err := tryStore(ctx, r, testID, map[string][]byte{"swarm.tar": storetest.Content(5, 1000)}); err != nil {
		t.Fatal(err)
	}
	for _, at := range []time.Time{openedAt, openedAt.Add(-time.Hour)} { // an earlier one changes nothing
		if err := r.RecordChecked(ctx, testID, "", true, at); err != nil {
			t.Fatal(err)
		}
		b, err := r.GetBackup(ctx, testID)
		if err != nil || b.Problem != nil || !b.OpenedAt.Equal(openedAt) {
			t.Errorf("%+v, %v", b, err)
		}
	}
	path := root + "/prod/" + testID + "/manifest.json"
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	newer := strings.Replace(string(data), `"id"`, `"from_the_future": 1, "id"`, 1)
	if err := os.WriteFile(path, []byte(newer), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := r.RecordChecked(ctx, testID, "", true, openedAt.Add(time.Hour)); err == nil || !strings.Contains(err.Error(), "another version") {
		t.Errorf("a manifest of another form: %v", err)
	}
	if now, _ := os.ReadFile(path); string(now) != newer {
		t.Error("a manifest of another form was written over")
	}
}
