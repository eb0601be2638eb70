//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestPanelAcrossEngines makes the containers of Docker 20.10 again, which reports and takes them in an older form.
func TestPanelAcrossEngines(t *testing.T) {
	for _, to := range []string{"bookworm", "sid"} {
		t.Run(to, func(t *testing.T) {
			s := newPanel(t, lab.Options{Name: "panel20", Suite: "bookworm", Managers: 1, Workers: 1})
			s.movesToNewHosts(to)
			s.applies(0)
			s.isBack()
		})
	}
}
