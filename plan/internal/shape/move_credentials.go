package shape

import (
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// addCredentialHazards asks for an approval if a cut-over retires a schedule's host, and this machine has other storage
// credentials than that schedule. The new host gets this machine's.
func (p *Mover) addCredentialHazards(m *state.Move) {
	if !m.Whole && !m.ReplacesNodes() {
		return
	}
	for _, h := range p.Cluster.Observed.Hosts {
		for _, s := range h.Schedules {
			if len(s.OtherCredentials) > 0 && slices.Contains(m.Origins(), h.Name) {
				p.AddHazard(diag.CredentialsReplaced, 0, h.Name,
					"After the move, the schedule of backup %q gets the values of %s from this shell. "+
						"They differ from those on %s", s.Backup, words.List(s.OtherCredentials), h.Name)
			}
		}
	}
}
