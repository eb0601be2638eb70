package backup

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/apply/internal/progress"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/plan/document"
)

func TestAHalfRecordedMomentIsReadAgain(t *testing.T) {
	source := func(name, node string, pause int, services ...string) document.DataSource {
		return document.DataSource{Kind: "volume", Name: name, Node: node, PauseSeconds: pause, Services: services}
	}
	reading := &dataTask{Task: &step.Task{SharedRunState: &step.SharedRunState{Run: &runstate.Run{Journal: &journal.File{Progress: &journal.Progress{}}}}, Sequence: &progress.Sequence{}, Step: document.Step{ID: 1, Data: &document.DataWork{Sources: []document.DataSource{
		source("index", "w1", 30, "search"), source("mail", "w1", 30, "mail"), source("uploads", "w1", 30, "web"),
		source("cache", "w1", 0, "web"), source("replica", "w2", 30, "web"), source("pages", "w1", 30, "web", "search")}}}}}
	reading.Journal.Data = map[int]map[string]ports.StoredData{1: {"volume.index": {}, "volume.mail": {}, "volume.cache": {}, "volume.replica": {}, "volume.pages": {}}}
	var names []string
	for _, s := range reading.unread() {
		names = append(names, s.Name)
	}
	if want := []string{"index", "pages", "uploads"}; !slices.Equal(names, want) {
		t.Errorf("%v are read, want %v", names, want)
	}
}
