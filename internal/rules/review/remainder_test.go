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
	begun, ended := []int{1}, []int{1, 2}
	for name, c := range map[string]struct {
		done []int
		edit func(*document.Plan)
		want string
	}{
		"a begun restore is repeated":  {begun, same, ""},
		"an ended restore is left out": {ended, withoutRestore, ""},
		"an ended restore is repeated": {ended, same, "Newly planned: restore-volume"},
		"a begun restore is left out":  {begun, withoutRestore, "No longer planned: restore-volume"},
		"another backup":               {begun, func(p *document.Plan) { p.Steps[1].DataRestore.Backup = "b2" }, "restore-volume"},
		"another machine":              {begun, func(p *document.Plan) { p.Fingerprint.Hosts[0].MachineID = "second" }, "w2 is now a different machine"},
	} {
		t.Run(name, func(t *testing.T) {
			current := planned()
			c.edit(current)
			have := strings.Join(CompareRemainder(planned(), c.done, current), " ")
			if (have == "") != (c.want == "") || !strings.Contains(have, c.want) {
				t.Errorf("have %q, want %q", have, c.want)
			}
		})
	}
}
