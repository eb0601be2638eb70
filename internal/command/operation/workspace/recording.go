package workspace

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state/statefile"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// Recording replaces the hosts, the repositories and this machine, for a plan in a process that can reach none of them.
// It holds no secret.
type Recording struct {
	// StateFile is the observation, as requeen observe writes it.
	StateFile  []byte
	ObservedAt time.Time
	// Environ holds the environment variables that are not secret, and placeholders for the input variables that are.
	Environ []string
	// HasUnlockKey reports whether the machine that will apply the plan has the declared unlock key.
	HasUnlockKey bool
	// RepositoriesWithIdentity names the repositories for which that machine has an identity.
	RepositoriesWithIdentity []string
	// HelperSystems and HelperLacks say for which of the hosts' systems that machine has a helper program.
	HelperSystems []string
	HelperLacks   map[string]plan.HelperLack
}

// NeedsLivePlanError reports that a plan from a Recording would lack effects that a live plan has.
type NeedsLivePlanError struct {
	// Reasons holds a sentence for each thing that is missing.
	Reasons []string
}

func (e *NeedsLivePlanError) Error() string { return "the plan needs more than the observation" }

// openRecording takes the observation from the Recording, which must cover all declared hosts and repositories.
func (w *Workspace) openRecording() error {
	file, err := statefile.Decode(w.Recording.StateFile)
	if err != nil {
		return err
	}
	if missing := observe.Unobserved(w.config, file.Observed()); len(missing) > 0 {
		return &NeedsLivePlanError{Reasons: missing}
	}
	if key := &w.config.Cluster.UnlockKey; w.Recording.HasUnlockKey && key.Set() && !key.Known() {
		*key = schema.NewSecret(schema.WithheldValue) // A plan only asks whether the key is known.
	}
	for i := range w.config.Repositories {
		r := &w.config.Repositories[i]
		if r.Identity == "" && slices.Contains(w.Recording.RepositoriesWithIdentity, r.Name) {
			r.Identity, r.IsIdentityUnset = schema.WithheldValue, false
		}
	}
	w.observationFromFile, err = observe.Declared(w.config, file.Observed())
	return err
}
