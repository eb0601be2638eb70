package backup

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/fixture"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/schema"
)

// TestTheLivingSwarmIsTheBackups: somebody has typed docker swarm init on a manager, and the configuration does
// not say which swarm is meant. The backup that is compared does.
func TestTheLivingSwarmIsTheBackups(t *testing.T) {
	for _, args := range [][]string{{"latest", live}, {live, "latest"}} {
		ids, specs, err := compared(args,
			func(string) (state.Backup, []state.Spec, error) {
				return state.Backup{ID: "b1", SwarmID: "ours"}, []state.Spec{{Name: "then"}}, nil
			},
			func(swarmID string) ([]state.Spec, error) { return []state.Spec{{Name: "now in " + swarmID}}, nil })
		if err != nil {
			t.Fatal(err)
		}
		backup, now := slices.Index(args, "latest"), slices.Index(args, live)
		if ids[backup] != "b1" || ids[now] != live || specs[backup][0].Name != "then" || specs[now][0].Name != "now in ours" {
			t.Errorf("%v: %v, %+v", args, ids, specs)
		}
	}
}

func TestDiffSeesAnotherImageAndNoDataOfOtherApplications(t *testing.T) {
	image := func(id string) state.BackupData {
		return state.BackupData{Kind: state.DataImage, Name: "app:1", Application: "shop", Image: &state.BackupImage{ID: "sha256:" + id}}
	}
	volume := func(name, application string) state.BackupData {
		return state.BackupData{Kind: state.DataVolume, Name: name, Application: application}
	}
	whole := state.Backup{Data: []state.BackupData{image("aaaa"), volume("pages", "blog"), volume("cache", "shop")}}
	quick := state.Backup{Only: []string{"application.shop"}, Data: []state.BackupData{image("bbbb")}}
	list := New(workspacetest.New(t, io.Discard, io.Discard)).withinPartial(specdiff.Compare(dataSpecs(whole), dataSpecs(quick)), []state.Backup{whole, quick})
	if len(list) != 2 || !slices.Equal(list[0].Fields, []specdiff.Field{{Path: "id", Was: "aaaa", Is: "bbbb"}}) || list[1].Name != "cache" {
		t.Errorf("%+v", list)
	}
}

func TestDiffOfFiles(t *testing.T) {
	const first, second = "20260301T031000Z-0a1b21", "20260302T031000Z-0a1b22"
	nas, dir := fixture.Holding(t, "nas")
	file := func(name, text string) archive.File { return archive.File{Name: name, Data: []byte(text), Mode: 0o600} }
	putUploads(t, nas.Repo, first, file("same", "x"), file("gone", "x"), file("a/grown", "x"))
	putUploads(t, nas.Repo, second, file("same", "x"), file("new", "x"), file("a/grown", "xyz"))
	out := new(bytes.Buffer)
	s := New(workspacetest.New(t, out, out))
	s = New(s.WithConfig(&schema.Config{Cluster: schema.Cluster{Name: "prod"}, Repositories: []schema.Repository{{Name: "nas", URL: "file://" + dir, Plaintext: true}}}))
	err := s.DiffFiles(t.Context(), []string{first, "latest"}, "uploads")
	for _, want := range []string{"a/grown changed", "bytes: 1 -> 3", "gone removed", "new added"} {
		if err != nil || !strings.Contains(out.String(), want) || strings.Contains(out.String(), "same") {
			t.Errorf("%v, and no %q in:\n%s", err, want, out)
		}
	}
	if err := s.DiffFiles(t.Context(), []string{first, live}, "uploads"); err == nil {
		t.Error("files are compared with live")
	}
}
