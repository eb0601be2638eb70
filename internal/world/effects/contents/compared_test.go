package contents

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

// TestOnlyWhatWasReadIsDamaged: a plan passes a damaged backup over, and takes an older one. One that
// can't be read now, as where a share is away for a moment, may be whole.
func TestOnlyWhatWasReadIsDamaged(t *testing.T) {
	for name, c := range map[string]struct {
		spoil   func(archive string) error
		damaged bool
	}{
		"altered": {func(archive string) error { return os.WriteFile(archive, []byte("nothing"), 0o600) }, true},
		"away":    {func(archive string) error { return os.RemoveAll(filepath.Dir(filepath.Dir(archive))) }, false},
	} {
		repo, b, archive := stored(t, raftdirtest.Options{}, func(string) {})
		reader := newReader(reach.Options{Now: time.Now, ConfiguredUnlockKey: func() (string, bool) { return "", false },
			Repositories: map[string]repository.Options{"local": {Name: "local", URL: repo.URL(), Cluster: "prod", Plaintext: true}}})
		if err := c.spoil(archive); err != nil {
			t.Fatal(err)
		}
		_, _, err := reader.Compared(t.Context(), "local", b.ID, "", nil)
		var damaged *DamagedError
		if err == nil || errors.As(err, &damaged) != c.damaged {
			t.Errorf("%s: %v", name, err)
		}
	}
}
