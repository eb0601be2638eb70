package drill

import (
	"fmt"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestADrillTakesOnlyItsOwnPathsAndTables(t *testing.T) {
	outer := state.BackupData{Kind: state.DataDirectory, Name: "/srv", Path: "/srv", Bytes: 200}
	c := BackupApplications{backup: state.Backup{Data: []state.BackupData{outer}}}
	outer.Contents = []state.Contents{state.NewContents(state.SQLite, "blog", []state.Table{state.NewTable("wiki/a.db:pages", 7), state.NewTable("blog/a.db:posts", 9)})}
	for name, dir := range map[string]string{"wiki": "/srv/wiki", "blog": "/srv/blog", "files": "/srv"} {
		c.workloads = append(c.workloads, Workload{ApplicationName: name, Application: state.Application{Name: name, Replicas: 1, Mounts: []state.DataMount{{Type: state.MountBind, Source: dir}}}})
		if dir != outer.Path {
			outer.Owned = append(outer.Owned, state.OwnedPath{Path: name, Applications: []string{name}, Users: []string{name}, Bytes: 3})
		}
	}
	c.sharedDirectories.Data = []state.BackupData{outer}
	for name, want := range map[string]string{"wiki": "/srv/wiki 3, a.db:pages 7", "files": "/srv 200"} {
		got := ""
		for _, d := range c.SelectForDrill(name).Backup.Data {
			got += fmt.Sprint(d.Name, " ", d.Bytes)
			for _, contents := range d.Contents {
				got += fmt.Sprint(", ", contents.Tables[0].Name, " ", contents.Rows)
			}
		}
		if got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}
