package formats

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestUndoIsRestoredOnlyByItsID(t *testing.T) {
	dir := filepath.Join(testdata, "undo")
	backups, err := os.ReadDir(filepath.Join(dir, "sim"))
	must(t, err)
	killedRestore.simulate(t, func(t *testing.T, s simulation) {
		const restore = "apply -auto-approve -approve=RQ135 -only=volume.shop_data -skip-backup -restore="
		s.cluster.Wait(2 * time.Hour) // the undo is from the first of them
		s.upload(dir, "file:///srv/backups")
		expectText(t, s.succeed("backup list"), "undo")
		s.succeed(restore + "latest")
		s.expectShop("order-1", "order-2")
		s.succeed(restore + backups[0].Name())
		s.expectShop("order-2", "order-3")
	})
}
