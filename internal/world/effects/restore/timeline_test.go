package restore

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

func bindMount(source, target string) engine.IsolatedMount {
	return engine.IsolatedMount{DataMount: state.DataMount{Type: state.MountBind, Source: source}, Target: target}
}

func TestTheTimelineOfDeeplyNestedFormerDataIsFound(t *testing.T) {
	const aside = "/srv/shop.requeen-1"
	server := ports.RestoredServer{Database: state.Database{Directory: "./db/18/docker"}, Asides: []string{aside}}
	former := t.TempDir()
	wal := filepath.Join(former, server.Database.Directory, "pg_wal")
	if err := errors.Join(os.MkdirAll(wal, 0o700), os.WriteFile(wal+"/00000005.history", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	start := database.TimelineStart{Directory: t.TempDir()}
	command := start.InspectCommand(searchedDirectories(server, []engine.IsolatedMount{bindMount(aside, former)}))
	output, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput()
	if start.Add(string(output)); err != nil || start.HighestTimeline != 5 {
		t.Errorf("the highest timeline is %d: %v, %s", start.HighestTimeline, err, output)
	}
}

func TestAMountThatCannotBeSearchedIsReportedAndHidesNoOther(t *testing.T) {
	share, archive := bindMount("/mnt/share", "/0"), bindMount("/srv/archive", "/1")
	isArchiveSearched := false
	unsearched, err := searchTogetherOrSingly([]engine.IsolatedMount{share, archive}, func(mounts ...engine.IsolatedMount) error {
		if slices.ContainsFunc(mounts, func(m engine.IsolatedMount) bool { return m.Source == share.Source }) {
			return errors.New("timed out")
		}
		isArchiveSearched = isArchiveSearched || len(mounts) > 0
		return nil
	})
	want := []ports.UnsearchedMount{{Source: share.Source, Cause: "timed out"}}
	if err != nil || !isArchiveSearched || !slices.Equal(unsearched, want) {
		t.Errorf("the archive is searched: %t; unsearched: %v; %v", isArchiveSearched, unsearched, err)
	}
}
