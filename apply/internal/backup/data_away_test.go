package backup_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// TestNoServiceWaitsForARepository: a repository that goes away while data is read into it
// takes its lock along. The cluster's lock is enough to give the services their scale back.
func TestNoServiceWaitsForARepository(t *testing.T) {
	for _, port := range []string{"QuiesceService", "StoreData"} {
		w, p := runtest.WithData(nil)
		runtest.Once(w, port, applytest.After, func() {
			w.SetAway("offsite", "its server is silent")
			w.Clock.Advance(2 * time.Minute)
		})
		process := w.Process()
		_, err, _ := runtest.Start(process, runtest.Request(p, t.TempDir()))
		var lost *apply.LockLostError
		if !errors.As(err, &lost) || lost.Repository != "offsite" || !strings.Contains(err.Error(), "Service db was scaled back up.") {
			t.Errorf("%s: %v", port, err)
		}
		if wrong := append(w.AtScale(), w.Violations()...); len(wrong) > 0 || !runtest.AllUp(w) {
			t.Errorf("%s: all up %v, %v\n%s", port, runtest.AllUp(w), wrong, runtest.Texts(process, ports.Note))
		}
	}
}
