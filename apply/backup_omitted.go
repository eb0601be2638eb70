package apply

import (
	"strings"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// omissions counts what a plan knows to be in no backup; nil where there is nothing.
func omissions(p *plan.Plan) *state.BackupOmissions {
	if len(p.Unprotected)+len(p.NotChecked) == 0 {
		return nil
	}
	o := &state.BackupOmissions{NotChecked: p.NotChecked}
	for _, s := range p.Unprotected {
		switch kind, _, _ := strings.Cut(s.Source, "."); kind {
		case state.DataVolume:
			o.Volumes++
		case state.DataDirectory:
			o.Directories++
		case state.DataImage:
			o.Images++
		}
		o.Bytes += s.Bytes
	}
	return o
}
