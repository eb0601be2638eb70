package restic

import (
	"os/exec"
	"path"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/world/helper/changes"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func shell(t *testing.T, dir, script string) string {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

// A directory changes in every way after restic has read it. The composed snapshot has it as it was set aside.
func TestAComposedSnapshotIsOfOneMoment(t *testing.T) {
	ctx, root := t.Context(), t.TempDir()
	repo := Repository{Store: file.Open(storetest.At(t, "file://"+root+"/repo")), Prefix: "node/", Password: NewPassword()}
	must(t, repo.Create(ctx))
	backUp := func(args ...string) string {
		t.Chdir(root)
		added, err := repo.RunLocally(ctx, Access{MayAdd: true}, Command{Args: append([]string{"backup"}, args...)})
		must(t, err)
		return added.SnapshotIDs[0]
	}
	shell(t, root, `mkdir -p changed volume-a/_data && cd volume-a/_data && mkdir -p a/deep b/deep gone same
		for f in a/deep/x b/deep/x gone/x same/x rewritten removed private becomes-dir; do echo "$f" >$f; done; ln -s old link`)
	live := root + "/volume-a/_data"
	tree, err := changes.RecordBaseline(changes.Source{Path: live})
	must(t, err)
	defer tree.Close()
	must(t, changes.FlushAndAwaitNewTimestamp([]*changes.ChangeTracker{tree}))
	first := backUp("volume-a/_data")

	shell(t, live, `mv a c && mv b a && mv c b; rm -r gone removed becomes-dir link; echo REWRITTEN >rewritten; chmod 600 private; ln -s new link
		mkdir -p becomes-dir/empty; : >none; echo odd >"$(printf 'o"d\377\nd')"; ln rewritten hard; mkfifo pipe; chmod 711 .`)
	for _, want := range []bool{false, true} {
		if isStill, err := tree.CompareAndCopyChanges(ctx, changes.CompareOptions{CopiesDir: root + "/changed"}); err != nil || isStill != want {
			t.Fatalf("still: %v, want %v: %v", isStill, want, err)
		}
	}
	const describe = `find . -printf '%p %y %m %l %T@\n' | sort; find . -type f -printf '%p %n ' -exec cksum {} \; | sort`
	want := shell(t, live, describe)
	shell(t, live, "echo later >rewritten; echo later >late")

	folder := ComposedFolder{Name: "volume-a", SourceSnapshotID: first, SnapshotDir: "volume-a", RequiredEntryName: "_data", OverridingEntries: tree.CopiedOrStaleEntries()}
	for i := range folder.OverridingEntries {
		folder.OverridingEntries[i].Path = path.Join("_data", folder.OverridingEntries[i].Path)
	}
	c := Composition{Time: time.Now(), ChangedFilesSnapshotID: backUp(ChangedFilesDir), Folders: []ComposedFolder{folder, {Name: "volume-b", SourceSnapshotID: first, SnapshotDir: "volume-b", RequiredEntryName: "_data"}}}
	added, err := repo.ComposeSnapshot(ctx, &c)
	must(t, err)
	if c.Folders[0].MissingPath != "" || c.Folders[0].WasOmitted || !c.Folders[1].WasOmitted {
		t.Errorf("%+v", c.Folders)
	}
	for _, args := range [][]string{{"check", "--read-data"}, {"restore", added.SnapshotIDs[0], "--target=back"}} {
		_, err = repo.RunLocally(ctx, Access{VisibleSnapshotIDs: added.SnapshotIDs}, Command{Args: args})
		must(t, err)
	}
	if got := shell(t, root+"/back/volume-a/_data", describe); got != want {
		t.Errorf("restored:\n%s\nwant:\n%s", got, want)
	}
}
