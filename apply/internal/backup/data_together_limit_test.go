package backup

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/requeen/requeen/plan/document"
)

func TestAnIncrementalUploadLastsWhileItMoves(t *testing.T) {
	for name, c := range map[string]struct {
		source     document.DataSource
		step       int64
		isOverTime bool
	}{
		"moving":   {document.DataSource{Incremental: true}, 1, false},
		"stalled":  {document.DataSource{Incremental: true}, 0, true},
		"quiesced": {document.DataSource{Incremental: true, Quiesce: []string{"db"}}, 1, true},
		"archive":  {document.DataSource{}, 1, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			call, moves, cancel := withSourceReadTimeout(t.Context(), time.Hour, c.source)
			defer cancel()
			for i := range int64(5) {
				<-time.After(40 * time.Minute)
				moves((i + 1) * c.step)
			}
			if (call.Err() != nil) != c.isOverTime {
				t.Errorf("%s: %v", name, call.Err())
			}
		})
	}
}
