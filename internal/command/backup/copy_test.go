package backup

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/fixture"
)

// TestCopyLock: a copy never goes without a lock. Where the storage can't hold one it is the
// cluster's, and who can't have that is told why.
func TestCopyLock(t *testing.T) {
	bucket, environment := fixture.Unlockable(t)
	for name, value := range environment {
		t.Setenv(name, value)
	}
	directory := "file://" + filepath.Join(t.TempDir(), "backups")
	for name, tt := range map[string]struct {
		url     string
		answers bool  // a manager does
		refuses error // what it says
		asked   bool  // for the cluster's lock
		code    string
		remedy  string
	}{
		"a directory":              {url: directory},
		"a bucket":                 {url: bucket, answers: true, asked: true},
		"another run is at work":   {url: bucket, answers: true, asked: true, refuses: &ports.HeldError{Lock: state.Lock{Number: 12}}, code: diag.LockHeld, remedy: "requeen force-unlock 12"},
		"no manager answers":       {url: bucket, asked: true, code: diag.NoClusterLock, remedy: "-to-url file:///"},
		"none takes the lock down": {url: bucket, answers: true, asked: true, refuses: fmt.Errorf("%w: m1 is busy", ports.ErrNoManager), code: diag.NoClusterLock, remedy: "requeen status"},
	} {
		t.Run(name, func(t *testing.T) {
			to, err := repository.Open(t.Context(), repository.Options{URL: tt.url, Cluster: "prod", Plaintext: true})
			if err != nil {
				t.Fatal(err)
			}
			defer to.Close()
			locks, asked := &fixture.LocksMemory{Refuses: map[string]error{"": tt.refuses}}, false
			lock, err := lockRepositoryOrCluster(t.Context(), to, "backup copy", "nothing was copied", func() (ports.ClusterLock, error) {
				asked = true
				if !tt.answers {
					return nil, nil
				}
				return locks.LockCluster(t.Context(), ports.LockRequest{})
			})
			if asked != tt.asked || (len(locks.Held) == 1) != (tt.asked && err == nil) {
				t.Errorf("asked for the cluster's lock: %v, held: %q", asked, locks.Held)
			}
			var told diag.Diagnostic
			if errors.As(err, &told); told.Code != tt.code || !strings.Contains(told.Remedy, tt.remedy) || (err == nil) != (tt.code == "") {
				t.Fatalf("it says %v", err)
			}
			if err == nil {
				if err := lock.Release(t.Context()); err != nil || len(locks.Held) > 0 {
					t.Errorf("not given back: %q, %v", locks.Held, err)
				}
			}
		})
	}
}
