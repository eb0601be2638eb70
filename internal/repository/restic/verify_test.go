package restic

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// A restic that can't write its cache says the same as of a damaged repository, after a quarter of an hour.
func TestAFullCacheIsNoDamage(t *testing.T) {
	for name, c := range map[string]struct {
		failsWith string // a pattern of its first argument
		isDamage  bool
	}{
		"with a cache":     {failsWith: "--cache-dir=*"},
		"also without one": {failsWith: "*", isDamage: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			script := "#!/bin/sh\ncase $1 in " + c.failsWith + ") echo 'Fatal: repository contains errors' >&2; exit 1 ;; esac\n"
			if err := os.WriteFile(filepath.Join(dir, "restic"), []byte(script), 0o755); err != nil {
				t.Fatal(err)
			}
			t.Setenv("RQ_RESTIC", filepath.Join(dir, "restic"))
			r := Repository{Store: file.Open(storetest.At(t, "file://"+dir)), Prefix: "prod.restic/node/", Password: NewPassword()}
			if err := r.CheckAll(t.Context(), nil); c.isDamage && !errors.Is(err, ErrDamaged) || !c.isDamage && err != nil {
				t.Errorf("the check returns %v", err)
			}
		})
	}
}
