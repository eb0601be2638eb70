package operation

import (
	"os"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/plan"
)

// helpersFor looks up the program for each system that the hosts have, or that their schedules have one for.
func helpersFor(st *state.State) (found []string, lacks map[string]plan.HelperLack) {
	var systems []string
	for _, h := range st.Hosts {
		systems = append(systems, h.System)
		for _, s := range h.Schedules {
			systems = append(systems, s.Helpers...)
		}
	}
	helpers := host.NewHelpers(os.Getenv("RQ_HELPER"))
	found, lacks = []string{}, map[string]plan.HelperLack{}
	for _, system := range lists.Set(systems) {
		if system == "" {
			continue
		}
		if lack := helpers.Lack(system); lack != nil {
			lacks[system] = plan.HelperLack{Reason: lack.Reason(), Remedy: lack.Remedy()}
		} else {
			found = append(found, system)
		}
	}
	return found, lacks
}
