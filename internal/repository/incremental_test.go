package repository

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/state"
)

var ordersDump = state.BackupData{Kind: state.DataDatabase, Name: "orders", Node: "w1"}

// backUpOrders makes a backup whose one source is a stream in restic.
func backUpOrders(t *testing.T, r *Repository, id, password string, content []byte) state.StoredObject {
	t.Helper()
	in, err := r.OpenIncremental(ctx, ordersDump, password)
	succeeds(t, err)
	s, err := in.PutStream(ctx, bytes.NewReader(content), nil)
	succeeds(t, err)
	o, err := in.PutAhead(ctx, id, s)
	succeeds(t, err)
	w, err := r.Continue(ctx, id, []state.StoredObject{o})
	succeeds(t, err)
	m, d := manifest(), ordersDump
	d.Object = o.Name
	m.Data = []state.BackupData{d}
	succeeds(t, w.Commit(ctx, m))
	return o
}

func TestASecondNightAddsOnlyItsChanges(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	const secondID = "20260302T040506Z-0a1b2d"
	password, rows := r.Password(ctx, ordersDump), storetest.Content(1, 24<<20)
	first := backUpOrders(t, r, testID, password, rows)
	more := append(bytes.Clone(rows), "one more row"...)
	second := backUpOrders(t, r, secondID, password, more)
	if second.Snapshot.Repository != first.Snapshot.Repository || second.Snapshot.Added > first.Snapshot.Added/2 {
		t.Errorf("the first night: %+v; the second: %+v", first.Snapshot, second.Snapshot)
	}
	if !bytes.Equal(readObject(t, r, testID, first.Name), rows) || !bytes.Equal(readObject(t, r, secondID, second.Name), more) {
		t.Error("a backup has other bytes than were stored")
	}
	if b, err := r.Get(ctx, secondID); err != nil || b.FormatVersion != layout.ResticFormat {
		t.Errorf("an earlier release would read format %d, and take the password for the data: %v", b.FormatVersion, err)
	}

	if r.Password(ctx, ordersDump) != password {
		t.Error("a host that takes the source over does not get its password")
	}
	other := ordersDump
	other.Name = "order"
	if r.Password(ctx, other) == password {
		t.Error("another source gets the password")
	}
	o := r.opts
	_, o.Recipients[0] = keyPair(t)
	name := r.PasswordName(ordersDump)
	replaced, err := Open(ctx, o)
	succeeds(t, err)
	if replaced.Password(ctx, ordersDump) == password || replaced.PasswordName(ordersDump) == name {
		t.Error("a replaced identity knows the password of new backups")
	}
}

func TestAStreamThatFailsIsNoSnapshot(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	in, err := r.OpenIncremental(ctx, ordersDump, restic.NewPassword())
	succeeds(t, err)
	lost := errors.New("the container has ended")
	if s, err := in.PutStream(ctx, io.MultiReader(strings.NewReader("half a dump"), iotest.ErrReader(lost)), nil); !errors.Is(err, lost) || s.ID != "" {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestPageRestoresASnapshot(t *testing.T) {
	t.Parallel()
	r, root := newRepository(t)
	backUpOrders(t, r, testID, restic.NewPassword(), []byte("all\x00rows\xf5"))
	target := filepath.Join(t.TempDir(), "new")
	cmd := exec.Command("sh", "-c", fmt.Sprintf("set -eu\ncluster='%s' identity='%s' backup=%s source=database-orders target='%s'\n",
		filepath.Join(root, "prod"), r.identity, testID, target)+pageBlock(t, "check")+pageBlock(t, "restic")+pageBlock(t, "swapped"))
	cmd.Env = append(os.Environ(), "PATH="+standIn(t), "RESTIC_CACHE_DIR="+t.TempDir())
	out, err := cmd.CombinedOutput()
	if got, _ := os.ReadFile(filepath.Join(target, "data.tar")); err != nil || string(got) != "all\x00rows\xf5" {
		t.Errorf("the page's commands restore %q: %v\n%s", got, err, out)
	}
}
