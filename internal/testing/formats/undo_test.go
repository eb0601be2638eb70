package formats

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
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

func TestUndoOfASavedPlanIsRead(t *testing.T) {
	p := decode[document.Plan](t, readFile(t, testdata, "undo-keys", "plan.json"))
	expectEqual(t, "the undo", p.Undo, &document.Undo{ID: "20250310T030000Z-24e7ba", Parts: []string{"-only=volume.pgdata"}})
	kinds := lists.Map(lists.Filter(p.Steps, document.Step.IsForUndo), func(s document.Step) document.Kind { return s.Kind })
	expectEqual(t, "its steps", kinds, []document.Kind{document.Archive, document.ArchiveData, document.Verify})
}

func TestInterruptedRestoreOfASavedPlanIsRead(t *testing.T) {
	p := decode[document.Plan](t, readFile(t, testdata, "undo-keys", "finishes.json"))
	expectEqual(t, "the restored parts", p.CompletelyRestored(), []string{"application.shop", "volume.shop_data"})
}

func TestUndoOfASwarmIsRecognised(t *testing.T) {
	b := decode[state.Backup](t, readFile(t, testdata, "undo-keys", "swarm-manifest.json"))
	expectEqual(t, "whether the backup undoes a swarm's restore", b.IsUndoOfSwarm(), true)
	r := decode[state.RestoreRecord](t, readFile(t, testdata, "undo-keys", "swarm-record.json"))
	expectEqual(t, "whether the record is of a swarm's restore", r.IsOfSwarm(), true)
}
