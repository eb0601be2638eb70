package restore

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// scripts returns what a copy does to the databases in the step's source.
func (t *task) scripts() (scripts []ports.Script) {
	for _, planned := range t.Step.DataRestore.PreparedDatabases() {
		server := t.restoredServer(t.restoredDatabase(planned))
		name, masks := server.Database.Name, slices.Contains(t.Step.DataRestore.Scripts, planned)
		if name == "" && !masks { // nothing is known to run on these files
			continue
		}
		scripts = append(scripts, ports.Script{
			Server: server, Masks: masks,
			Began: func() {
				if masks {
					t.Note(t.Step, "Running the script of %s", name)
				}
			},
			Ended: func(c database.PreparedCopy) {
				if t.noteDisconnected(name, c); masks {
					t.noteProof(name, c)
				}
			},
		})
	}
	return scripts
}

func (t *task) noteDisconnected(server string, c database.PreparedCopy) {
	parts := slices.Concat([]string{"WAL archiving"},
		describeObjects("the subscription", c.Subscriptions), describeObjects("the foreign server", c.ForeignServers))
	if c.IsUnopened {
		parts = append(parts, "all subscriptions")
		t.Note(t.Step, "%s has files outside its data directory, so its foreign servers stay as they are. "+
			"Do not drop a subscription in it, because that drops the original's slot", server)
	}
	t.Note(t.Step, "Switched off in %s: %s", server, words.List(parts))
}

func (t *task) noteProof(server string, c database.PreparedCopy) {
	if c.IsMaskingProven() {
		t.runner.maskingProofs.Lock()
		t.Result.ProvenMasked = append(t.Result.ProvenMasked, server)
		t.runner.maskingProofs.Unlock()
	}
	if c.RemovedValues == 0 {
		t.Note(t.Step, "The script of %s has changed or deleted none of the sampled values, so its masking is not proven", server)
		return
	}
	t.Note(t.Step, "Searched %s for %s that its script has changed or deleted, and found none", server,
		words.Count(c.RemovedValues, "sampled value", "sampled values"))
	if len(c.UnsearchedViews) > 0 {
		t.Note(t.Step, "The masking of %s is not proven. Not searched, because of an error or a timeout: %s", server,
			words.Some(describeObjects("the view", c.UnsearchedViews)))
	}
}

func describeObjects(kind string, objects []database.ServerObject) []string {
	return lists.Map(objects, func(o database.ServerObject) string {
		return fmt.Sprintf("%s %q of database %q", kind, o.Name, o.Database)
	})
}
