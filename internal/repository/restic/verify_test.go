package restic

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/state"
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
			if err := r.RunStructureCheck(t.Context(), nil); c.isDamage && !errors.Is(err, ErrDamaged) || !c.isDamage && err != nil {
				t.Errorf("the check returns %v", err)
			}
		})
	}
}

// The repository grows on the way, and so is divided anew.
func TestAllFilesAreReadBackWithin128Days(t *testing.T) {
	r := Repository{Store: file.Open(storetest.At(t, "file://"+t.TempDir())), Prefix: "prod.restic/node/"}
	for i, dir := range append(slices.Repeat([]string{dataDir}, 14), keysDir, indexDir) {
		content := strings.Repeat("x", 1<<i) // so a sum of sizes names its files
		if _, err := r.writeAndVerifyFile(t.Context(), dir, digest(content), strings.NewReader(content)); err != nil {
			t.Fatal(err)
		}
	}
	for _, period := range []int64{1, 2, 32} {
		var read int64
		for day := period; day <= 128; day += period {
			share, err := r.ReadBackPortions(t.Context(), time.Unix(day*24*60*60, 0), period, func(int64) int64 { return state.CheckDays(day * day << 28) }, nil)
			if read |= share.Bytes; err != nil || share.Bytes == share.RepositoryBytes {
				t.Fatalf("day %d: %+v, %v", day, share, err)
			}
		}
		if read != 1<<16-1 {
			t.Errorf("with a backup every %d days these files were read: %b", period, read)
		}
	}
}
