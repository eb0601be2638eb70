//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestPanelOn20 makes containers again on Docker 20.10, which reports and takes them in an older form.
func TestPanelOn20(t *testing.T) {
	s := newPanel(t, lab.Options{Name: "panel20", Suite: "bookworm", Managers: 1, Workers: 1})
	s.movesToNewHosts("bookworm")
	s.applies(0)
	s.isBack()
}
