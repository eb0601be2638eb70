package restic

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

func TestASearchFindsNamesInEachSnapshot(t *testing.T) {
	ctx, root := t.Context(), t.TempDir()
	repo := Repository{Store: file.Open(storetest.At(t, "file://"+root+"/repo")), Prefix: "node/", Password: NewPassword()}
	must(t, repo.Create(ctx))
	t.Chdir(root)
	backUp := func(script string) string {
		shell(t, root, script)
		added, err := repo.RunLocally(ctx, Access{MayAdd: true}, Command{Args: []string{"backup", "volume-a/_data", "file-b/mueller.conf"}})
		must(t, err)
		return added.SnapshotIDs[0]
	}
	first := backUp(`mkdir -p file-b volume-a/_data/2026/mueller; echo 1 >file-b/mueller.conf; cd volume-a/_data; echo 1 >'2026/"ü" mueller.pdf'; echo 1 >other; ln -s 2026/mueller link`)
	second := backUp(`cd volume-a/_data; mv 2026 moved; echo 123 >mueller.txt`)
	search, err := repo.NewSearch(ctx, func(name string) bool { return strings.Contains(name, "mueller") })
	must(t, err)
	for _, c := range []struct {
		snapshot, folder string
		want             []string
	}{
		{first, "volume-a", []string{`2026/"ü" mueller.pdf 2 false`, "2026/mueller 0 true"}},
		{second, "volume-a", []string{`moved/"ü" mueller.pdf 2 false`, "moved/mueller 0 true", "mueller.txt 4 false"}},
		{second, "file-b", []string{"mueller.conf 2 false"}},
	} {
		matches, err := search.FindInFolder(ctx, c.snapshot, c.folder)
		must(t, err)
		if got := lists.Map(matches, func(m Match) string { return fmt.Sprint(m.Path, " ", m.Size, " ", m.IsDirectory) }); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", c.folder, got, c.want)
		}
	}
	for place, want := range map[string]string{"volume-a/": "2026; link 2026/mueller; other", "volume-a/2026": `"ü" mueller.pdf; mueller`, "file-b/": "mueller.conf"} {
		folder, dir, _ := strings.Cut(place, "/")
		entries, err := search.ListDirectory(ctx, first, folder, dir)
		must(t, err)
		if got := strings.Join(lists.Map(entries, func(m Match) string { return strings.TrimSpace(m.Path + " " + m.Target) }), "; "); got != want {
			t.Errorf("%s has %s, want %s", place, got, want)
		}
	}
	for _, dir := range []string{"2026", "2026/mueller", "other"} {
		if _, err := search.ListDirectory(ctx, second, "volume-a", dir); !errors.Is(err, ErrNoDirectory) {
			t.Errorf("%s: %v", dir, err)
		}
	}
}
