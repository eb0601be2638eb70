package parallel

import (
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestTryKeepsLimitAndOrderAfterAFailure(t *testing.T) {
	seconds := []time.Duration{4, 1, 2, 3}
	for limit, want := range map[int][]time.Duration{1: {0, 4, 5, 7}, 2: {0, 0, 1, 3}, Unlimited: {0, 0, 0, 0}} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			starts, errs := MapWithErrors(seconds, limit, func(n time.Duration) (start time.Duration, err error) {
				start = time.Since(began) / time.Second
				if time.Sleep(n * time.Second); n == 1 {
					err = io.EOF
				}
				return start, err
			})
			if !slices.Equal(starts, want) || !slices.Equal(errs, []error{nil, io.EOF, nil, nil}) {
				t.Errorf("limit %d: starts at %d, want %d; errors %v", limit, starts, want, errs)
			}
		})
	}
}
