package repository

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/state"
)

var ordersDump = state.BackupData{Kind: state.DataDatabase, Name: "orders", Node: "w1"}

// putStream stores a stream at the top of a snapshot, as format 3 has it, by this machine's restic.
func putStream(in *NodeResticRepository, d state.BackupData, src io.Reader) (state.Snapshot, error) {
	if d.Dump == nil {
		src = restic.ZeroSwapReader{Reader: src}
	}
	s, err := in.singleAddedSnapshot(in.restic.RunLocally(ctx, restic.Access{MayAdd: true}, restic.Command{Stdin: src,
		Args: []string{"backup", "--quiet", "--stdin", "--stdin-filename=" + StreamFileName(d)}}))
	s.Stream, s.Dump = true, d.Dump != nil
	return s, err
}

// backUpOrders makes a backup whose one source is a stream in restic.
func backUpOrders(t *testing.T, r *Repository, id, password string, content []byte) state.StoredObject {
	t.Helper()
	return backUpOrdersOn(t, r, "w1", id, password, content)
}

func backUpOrdersOn(t *testing.T, r *Repository, node, id, password string, content []byte) state.StoredObject {
	t.Helper()
	in, err := r.OpenOrCreateNodeRestic(ctx, node, password)
	succeeds(t, err)
	s, err := putStream(in, ordersDump, bytes.NewReader(content))
	succeeds(t, err)
	o, err := in.PutUncommittedSnapshot(ctx, id, s)
	succeeds(t, err)
	d := ordersDump
	d.Node, d.Object = node, o.Name
	commit(t, r, id, o, d)
	return o
}

func TestASuccessorContinuesTheResticRepository(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	const secondID = "20260302T040506Z-0a1b2d"
	password, rows := r.ReuseOrCreateResticPassword(ctx, "w1"), storetest.Content(1, 1<<20)
	first := backUpOrders(t, r, testID, password, rows)
	second := backUpOrdersOn(t, r, "w2", secondID, r.ReuseOrCreateResticPassword(ctx, "w2", "w1"), rows)
	if second.Snapshot.Added > first.Snapshot.Added/10 {
		t.Errorf("the old node has stored %+v, and its successor %+v", first.Snapshot, second.Snapshot)
	}
	if r.ReuseOrCreateResticPassword(ctx, "w3", "w2") != password {
		t.Error("the next successor does not get the password")
	}
	if r.ReuseOrCreateResticPassword(ctx, "w1") == password {
		t.Error("a new node with the old name gets the successor's password")
	}
	b, err := r.GetBackup(ctx, secondID)
	succeeds(t, err)
	r.identity, r.opts.HostPasswords = "", func(_ context.Context, node, prefix string) []string {
		if node != "w2" || !strings.HasPrefix(r.HostPasswordFileName("w2"), prefix) {
			return nil
		}
		return []string{password}
	}
	if r.passwordFromIdentityOrHosts(ctx, []snapshotRef{{&b, second}}) != password {
		t.Error("a prune without the identity does not get the password from the successor")
	}
}

// A backup of format 3 has a restic repository for each source, which no backup of today adds to.
func TestABackupOfFormat3StaysWhole(t *testing.T) {
	t.Parallel()
	r, root := newRepository(t)
	password, d := restic.NewPassword(), ordersDump
	in := &NodeResticRepository{repo: r, node: "w1", newNamePrefix: "database-orders." + shortFingerprint(password) + ".", restic: restic.Repository{Password: password}}
	succeeds(t, in.openOrCreate(ctx))
	s, err := putStream(in, d, strings.NewReader("old rows"))
	succeeds(t, err)
	o, err := in.PutUncommittedSnapshot(ctx, testID, s)
	succeeds(t, err)
	d.Object = o.Name
	commit(t, r, testID, o, d)
	backUpStream(t, r, "20260302T040506Z-0a1b2d", restic.NewPassword(), ordersDump, []byte("new rows"))
	_, err = r.PruneSnapshots(ctx, true)
	succeeds(t, err)
	succeeds(t, r.VerifySourceBeforeRestore(ctx, testID, d))
	if b, err := r.GetBackup(ctx, testID); err != nil || b.FormatVersion != layout.PerSourceResticFormatVersion || string(readSource(t, r, testID)) != "old rows" {
		t.Errorf("format %d: %v", b.FormatVersion, err)
	}
	succeeds(t, r.Remove(ctx, testID))
	_, err = r.PruneSnapshots(ctx, true)
	if left, _ := filepath.Glob(filepath.Join(root, "prod.restic", "*")); err != nil || len(left) != 1 || !strings.Contains(left[0], "node-w1.") {
		t.Errorf("after its removal there are %q: %v", left, err)
	}
}

func TestPageRestoresASnapshot(t *testing.T) {
	t.Parallel()
	r, root := newRepository(t)
	backUpStream(t, r, testID, restic.NewPassword(), ordersDump, []byte("all\x00rows\xf5"))
	target := filepath.Join(t.TempDir(), "new")
	cmd := exec.Command("sh", "-c", fmt.Sprintf("set -eu\ncluster='%s' identity='%s' backup=%s source=database-orders target='%s'\n",
		filepath.Join(root, "prod"), r.identity, testID, target)+pageBlock(t, "check")+pageBlock(t, "restic")+pageBlock(t, "swapped"))
	cmd.Env = append(os.Environ(), "PATH="+standIn(t), "RESTIC_CACHE_DIR="+t.TempDir())
	out, err := cmd.CombinedOutput()
	if got, _ := os.ReadFile(filepath.Join(target, "data.tar")); err != nil || string(got) != "all\x00rows\xf5" {
		t.Errorf("the page's commands restore %q: %v\n%s", got, err, out)
	}
}

func TestMarksDoNotCoverADamagedArchive(t *testing.T) {
	pack, archive := &repoerr.Error{Kind: repoerr.ErrDigest, Cause: restic.ErrDamaged}, &repoerr.Error{Kind: repoerr.ErrDigest}
	for other, want := range map[error]bool{pack: true, repoerr.ErrUnavailable: true, archive: false} {
		if IsOnlyRecordedResticDamage(fmt.Errorf("checking: %w", errors.Join(pack, other))) != want {
			t.Errorf("with %#v, want %v", other, want)
		}
	}
}
