package view_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/plan/document"
)

func TestInitListsDataBeforeImages(t *testing.T) {
	a := new(status.Applications)
	for i := range 30 {
		a.Pending = append(a.Pending, document.UnprotectedSource{Source: fmt.Sprint("image.app:", i), Bytes: 1 << 30})
	}
	a.Pending = append(a.Pending, document.UnprotectedSource{Source: "volume.db", Bytes: 1})
	text := shown(view.Screen{}, func(s view.Screen) { s.WriteFirstBackupSources(a) })
	if before, _, _ := strings.Cut(text, "image."); !strings.Contains(before, "volume.db") || !strings.Contains(text, "and 21 more") {
		t.Error(text)
	}
}
