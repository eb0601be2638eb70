package backup

import (
	"reflect"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

func TestOmissionsAreCounted(t *testing.T) {
	p := &document.Plan{NotChecked: []string{"w2"}, Unprotected: []document.UnprotectedSource{
		{Source: "volume.a", Bytes: 5}, {Source: "volume.b.c"}, {Source: "directory./srv", Bytes: 2}, {Source: "image.app:1"}}}
	want := &state.BackupOmissions{Volumes: 2, Directories: 1, Images: 1, Bytes: 7, NotChecked: []string{"w2"}}
	if have := omissions(p); !reflect.DeepEqual(have, want) {
		t.Errorf("have %+v, want %+v", have, want)
	}
	if have := omissions(&document.Plan{}); have != nil {
		t.Errorf("nothing is omitted, but it has %+v", have)
	}
}
