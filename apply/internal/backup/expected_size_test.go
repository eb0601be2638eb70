package backup

import (
	"testing"

	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

func TestTheExpectedSizeOfASource(t *testing.T) {
	image := func(id string) *state.BackupImage { return &state.BackupImage{ID: id} }
	for name, c := range map[string]struct {
		source document.DataSource
		last   *state.BackupData
		want   int64
	}{
		"observed":         {document.DataSource{Bytes: 5}, nil, 5},
		"of the last time": {document.DataSource{}, &state.BackupData{Bytes: 7}, 7},
		"a first dump":     {document.DataSource{}, nil, meter.UnknownSize},
		"a stored image":   {document.DataSource{Bytes: 5, Image: image("a")}, &state.BackupData{Bytes: 7, Image: image("a")}, 0},
		"a new image":      {document.DataSource{Bytes: 5, Image: image("b")}, &state.BackupData{Bytes: 7, Image: image("a")}, 5},
	} {
		if got := expectedSize(c.source, c.last); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
