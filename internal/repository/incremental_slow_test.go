//go:build slow

package repository

import (
	"bytes"
	"testing"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

func TestASecondNightAddsOnlyItsChanges(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	const secondID = "20260302T040506Z-0a1b2d"
	password, rows := r.ReuseOrCreateResticPassword(ctx, "w1"), storetest.Content(1, 24<<20)
	first := backUpOrders(t, r, testID, password, rows)
	more := append(bytes.Clone(rows), "one more row"...)
	second := backUpOrders(t, r, secondID, password, more)
	if second.Snapshot.Repository != first.Snapshot.Repository || second.Snapshot.Added > first.Snapshot.Added/2 {
		t.Errorf("the first night: %+v; the second: %+v", first.Snapshot, second.Snapshot)
	}
	if !bytes.Equal(readObject(t, r, testID, first.Name), rows) || !bytes.Equal(readObject(t, r, secondID, second.Name), more) {
		t.Error("a backup has other bytes than were stored")
	}
	if b, err := r.GetBackup(ctx, secondID); err != nil || b.FormatVersion != layout.PerNodeResticFormatVersion {
		t.Errorf("an earlier release would read format %d, and take the password for the data: %v", b.FormatVersion, err)
	}

	if r.ReuseOrCreateResticPassword(ctx, "w1") != password {
		t.Error("a host that takes the node's place does not get its password")
	}
	if r.ReuseOrCreateResticPassword(ctx, "w") == password {
		t.Error("another node gets the password")
	}
	o := r.opts
	_, o.Recipients[0] = keyPair(t)
	name := r.HostPasswordFileName("w1")
	replaced, err := Open(ctx, o)
	succeeds(t, err)
	if replaced.ReuseOrCreateResticPassword(ctx, "w1") == password || replaced.HostPasswordFileName("w1") == name {
		t.Error("a replaced identity knows the password of new backups")
	}
}
