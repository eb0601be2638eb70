package source

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/world/engine"
)

func TestOnlyTheOwnersOfChangedFilesAreBusy(t *testing.T) {
	writers := []engine.Writer{{Name: "panel", Paths: []string{"/srv"}}, {Name: "wiki", Paths: []string{"/srv/wiki"}}, {Name: "blog", Paths: []string{"/srv/wiki2"}}}
	users := containersWritingFilesOrAll([]engine.User{{Name: "blog"}, {Name: "panel"}, {Name: "wiki"}}, writers, "/srv", []string{"./wiki/pages.db"})
	if len(users) != 2 || users[0].Name != "wiki" || users[1].Name != "panel" {
		t.Errorf("the users of wiki's database are %v", users)
	}
	for changed, want := range map[string]string{"": "", "wiki wiki/a/b": "wiki", "wiki2/a .": "blog panel"} {
		it := batchItem{location: dataLocation{path: "/srv"}, hasChangedSinceFirstWalk: changed != "", changedPathsInSharedDir: strings.Fields(changed)}
		if got := strings.Join(lists.Map(it.writersOfChangedFiles(writers), func(w engine.Writer) string { return w.Name }), " "); got != want {
			t.Errorf("changes of %q pause %q, want %q", changed, got, want)
		}
	}
}
