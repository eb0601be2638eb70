package review

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/plan/document"
)

func TestCompareRemainder(t *testing.T) {
	planned := func() *document.Plan {
		p := drainAndRestore()
		p.Steps[1].DataRestore.Replace = true
		p.Fingerprint.Hosts = []document.HostPrint{{Name: "w2", MachineID: "first"}}
		return p
	}
	same := func(*document.Plan) {}
	withoutRestore := func(p *document.Plan) { p.Steps = p.Steps[:1] }
	begun, ended := Progress{Tried: []int{1, 2}, Done: []int{1}}, Progress{Tried: []int{1, 2}, Done: []int{1, 2}}
	for name, c := range map[string]struct {
		progress Progress
		edit     func(*document.Plan)
		want     string
	}{
		"a begun restore is repeated":  {begun, same, ""},
		"a begun restore has ended":    {begun, withoutRestore, ""},
		"an ended restore is left out": {ended, withoutRestore, ""},
		"an ended restore is repeated": {ended, same, "Newly planned: restore-volume"},
		"a later restore is left out":  {Progress{Done: []int{1}}, withoutRestore, "No longer planned: restore-volume"},
		"another backup":               {begun, func(p *document.Plan) { p.Steps[1].DataRestore.Backup = "b2" }, "restore-volume"},
		"another machine":              {begun, func(p *document.Plan) { p.Fingerprint.Hosts[0].MachineID = "second" }, "w2 is another"},
	} {
		t.Run(name, func(t *testing.T) {
			current := planned()
			c.edit(current)
			have := strings.Join(CompareRemainder(planned(), c.progress, current), " ")
			if (have == "") != (c.want == "") || !strings.Contains(have, c.want) {
				t.Errorf("have %q, want %q", have, c.want)
			}
		})
	}
}
