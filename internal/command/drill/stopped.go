package drill

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// StoppedDatabases returns the IDs of the sources that have the files of a database whose server was stopped during a
// backup. The backup does not record how to start such a server. Servers are only detected in found sources.
func StoppedDatabases(b state.Backup) (sources []string) {
	served := map[string]bool{} // by the instance's mark, because several sources may contain one database
	for _, d := range b.Data {
		for _, i := range d.Instances {
			served[i.Mark] = served[i.Mark] || len(d.Servers()) > 0
		}
	}
	isStopped := func(i state.Instance) bool { return !served[i.Mark] }
	for _, d := range b.Data {
		if d.Found && !d.Missing && !d.IsLeftBehind && slices.ContainsFunc(d.Instances, isStopped) {
			sources = append(sources, d.ID())
		}
	}
	return sources
}
