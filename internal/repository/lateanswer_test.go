package repository

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
)

// lateAnswers is a storage whose answer about a heartbeat is on its way for a while, as on a line that is gone for a
// minute: what it says is of when it was asked.
type lateAnswers struct {
	store
	late func()
}

func (s *lateAnswers) open(ctx context.Context, key string) (io.ReadCloser, error) {
	r, err := s.store.open(ctx, key)
	if err != nil || !strings.HasSuffix(key, heartbeatSuffix) {
		return r, err
	}
	data, err := io.ReadAll(r)
	_ = r.Close()
	s.late()
	return io.NopCloser(bytes.NewReader(data)), err
}

// TestALateAnswerMakesNobodyDead: a run copies into a repository, and shows every ten seconds that it lives. A
// colleague looks at its lock, and his second look takes 61 seconds. That counts as a minute in which the holder
// stood still: its lock is taken over, and hours of its upload are lost.
func TestALateAnswerMakesNobodyDead(t *testing.T) {
	a, b, f := twoRuns(t)
	h := acquire(t, a, LockOptions{Owner: "copies@desk 1"})
	looks := 0
	b.store = &lateAnswers{store: b.store, late: func() {
		if looks++; looks != 2 {
			return
		}
		for range 6 {
			f.at = f.at.Add(10 * time.Second)
			if err := h.beat(ctx); err != nil {
				t.Fatal(err)
			}
		}
		f.at = f.at.Add(time.Second)
	}}
	other, err := b.Acquire(ctx, LockOptions{Owner: "colleague@laptop 2", FindDead: true})
	if other != nil {
		t.Errorf("a run that lives has lost its lock to %s: %v", other.record.Owner, h.beat(ctx))
		_ = other.Release(ctx)
	} else if !errors.Is(err, repoerr.ErrLocked) {
		t.Error(err)
	}
	_ = h.Release(ctx)
}
