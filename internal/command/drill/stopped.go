package drill

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// SourceIDsWithStoppedDatabase returns the IDs of the sources that contain a database whose server was stopped during the
// backup. The backup does not record how to start such a server. Only sources that applications {} found are
// considered, because servers are not detected in other sources.
func SourceIDsWithStoppedDatabase(b state.Backup) (sources []string) {
	served := map[string]bool{} // keyed by the instance's mark, because several sources may contain the same database
	for _, d := range b.Data {
		for _, i := range d.Instances {
			served[i.Mark] = served[i.Mark] || len(d.Servers()) > 0
		}
	}
	isStopped := func(i state.Instance) bool { return !served[i.Mark] }
	for _, d := range b.Data {
		isCurrent := !d.Missing && !d.IsLeftBehind
		if d.Found && isCurrent && slices.ContainsFunc(d.Instances, isStopped) {
			sources = append(sources, d.ID())
		}
	}
	return sources
}
