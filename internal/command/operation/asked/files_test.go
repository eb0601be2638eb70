package asked_test

import (
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/command/operation/asked"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

func TestSingleFilesAreNotTheirVolume(t *testing.T) {
	whole := asked.Wish{Restore: "9ef34f", Only: []string{"volume.uploads"}}
	files := whole
	files.Files = []string{"a", "b"}
	interrupted := func(kind document.Kind, w asked.Wish) asked.Cut {
		return asked.Cut{Journal: apply.Journal{Intended: []int{1}}, Plan: &document.Plan{Asked: append(plan.AskedBy(w.Restore, w.Only, nil), plan.AskedFiles(w.Files)...),
			Steps: []document.Step{{ID: 1, Kind: kind, Risk: document.Destructive, DataRestore: &document.DataRestore{Backup: "20260301T030000Z-9ef34f", Kind: "volume", Name: "uploads"}}}}}
	}
	ofFiles, ofWhole := interrupted(document.RestoreFiles, files), interrupted(document.RestoreVolume, whole)
	if !files.Same(ofFiles) || whole.Same(ofFiles) || files.Same(ofWhole) {
		t.Error("a restore of files and one of their volume are taken for each other")
	}
	if fate, _ := files.Fate(ofWhole, nil); fate != asked.GoesOn {
		t.Errorf("single files end the interrupted restore of their volume: %v", fate)
	}
}
