package backup

import (
	"testing"

	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

func TestTheExpectedSizeOfASource(t *testing.T) {
	image := func(id string) *state.BackupImage { return &state.BackupImage{ID: id} }
	for name, c := range map[string]struct {
		source plan.DataSource
		last   *state.BackupData
		want   int64
	}{
		"observed":         {plan.DataSource{Bytes: 5}, nil, 5},
		"of the last time": {plan.DataSource{}, &state.BackupData{Bytes: 7}, 7},
		"a first dump":     {plan.DataSource{}, nil, meter.UnknownSize},
		"a stored image":   {plan.DataSource{Bytes: 5, Image: image("a")}, &state.BackupData{Bytes: 7, Image: image("a")}, 0},
		"a new image":      {plan.DataSource{Bytes: 5, Image: image("b")}, &state.BackupData{Bytes: 7, Image: image("a")}, 5},
	} {
		if got := expectedSize(c.source, c.last); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
