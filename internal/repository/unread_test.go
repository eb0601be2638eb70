package repository

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
)

// unreachable is a store that lists and then does not answer.
type unreachable struct{ store.Store }

func (unreachable) Open(context.Context, string) (io.ReadCloser, error) {
	return nil, repoerr.Plain("the server is too busy (503 SlowDown)", "run it again later", nil)
}

// That a server does not answer says nothing of the manifest: nobody is told that the
// backup is damaged, or to use another one.
func TestAManifestThatIsNotGivenIsNotDamaged(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	storedIn(t, r)
	r.store = unreachable{r.store}
	_, err := r.GetBackup(ctx, testID)
	var told diag.Diagnostic
	if !errors.Is(err, repoerr.ErrUnavailable) || errors.Is(err, repoerr.ErrManifest) || !errors.As(err, &told) || told.Code == diag.BackupDamaged || !strings.Contains(told.Remedy, "run it again later") {
		t.Errorf("%v; %+v", err, told)
	}
}
