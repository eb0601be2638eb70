package planning

import (
	"errors"
	"os"
	"slices"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/command/operation/schedulespec"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// LocalFacts returns which keys, variables and access this machine has. A plan from an observation file needs no secrets
// and is the same on every machine, so there the result is empty.
func (p *Planner) LocalFacts(st *state.State) plan.Here {
	if p.Workspace.HostConnections() == nil {
		return plan.Here{}
	}
	cfg := p.Workspace.Config()
	here := plan.Here{Known: true, Unset: unsetEnvNames(cfg), CannotDecrypt: map[string]string{},
		CannotSign: map[string]string{}, OpensNone: map[string][]string{}, KeySafety: p.keySafetyByRepository}
	here.MachineID, here.BootID = observe.MachineIdentity()
	here.CredentialChecksums = schedulespec.CredentialChecksums(cfg)
	if p.accessMissingOnNewHosts != nil {
		here.LoginLacks, here.CannotStore = p.accessMissingOnNewHosts.missingLogins,
			p.accessMissingOnNewHosts.unwritableReasonByRepository
	}
	for _, r := range cfg.Repositories {
		if why := IdentityProblem(r); why != "" {
			here.CannotDecrypt[r.Name] = why
		}
		if why := signKeyProblem(cfg, r); why != "" {
			here.CannotSign[r.Name] = why
		}
		if keys := publicKeysOfMismatchedIdentity(r); len(keys) > 0 {
			here.OpensNone[r.Name] = keys
		}
	}
	if key := workspace.UnlockKey(cfg); key != nil {
		here.UnlockKey = raftdir.Fingerprint(key)
	}
	return here
}

// localFactsForPlan adds to LocalFacts the backups that this machine is about to restore, and the hosts on which it has
// recently failed to begin a backup.
func (p *Planner) localFactsForPlan(st *state.State, now time.Time) plan.Here {
	ws, here := p.Workspace, p.LocalFacts(st)
	if here.Known {
		here.Restoring = BackupIDsOfPendingRestores(ws, now)
		here.Refusing = apply.Refusing(ws.JournalRoot(), ws.Config().Cluster.Name, now)
	}
	return here
}

// IdentityProblem returns why a repository's identity file can't be used. It returns "" if it can, or none is declared.
func IdentityProblem(r schema.Repository) string {
	if r.Identity == "" {
		return ""
	}
	_, err := encryption.LoadIdentities(r.Identity)
	return describeRepositoryError(err)
}

// signKeyProblem returns why a repository's signing key can't be used on this machine, or "".
func signKeyProblem(cfg *schema.Config, r schema.Repository) string {
	err := repository.CanSign(catalog.RepositoryOptions(cfg, r, ""))
	if err != nil && r.SignKey.Set() && !r.SignKey.Known() {
		return "the value of its sign_key is not available on this machine"
	}
	return describeRepositoryError(err)
}

// describeRepositoryError returns a repository's error without its remedy, or "" for nil.
func describeRepositoryError(err error) string {
	var known *repoerr.Error
	switch {
	case err == nil:
		return ""
	case !errors.As(err, &known):
		return err.Error()
	case known.Cause != nil:
		return known.What + ": " + known.Cause.Error()
	}
	return known.What
}

// publicKeysOfMismatchedIdentity returns the public keys of a repository's identity file if it matches none of the recipients, as
// when those were copied from an example.
func publicKeysOfMismatchedIdentity(r schema.Repository) []string {
	if r.Identity == "" || len(r.Recipients) == 0 {
		return nil
	}
	sealed, err := encryption.EncryptSmall(r.Recipients, []byte("to be opened"))
	if err == nil {
		_, err = encryption.DecryptSmall(r.Identity, sealed)
	}
	if !errors.Is(err, repoerr.ErrWrongIdentity) {
		return nil
	}
	keys, _ := encryption.PublicKeys(r.Identity) // the file was just read
	return keys
}

// unsetEnvNames returns the environment variables that the configuration or a schedule names, and that are not set.
func unsetEnvNames(cfg *schema.Config) []string {
	names := slices.Clone(cfg.Outside.Environment)
	for _, b := range cfg.Backups {
		if b.Schedule != nil {
			names = append(names, b.Schedule.Environment...)
		}
	}
	return slices.DeleteFunc(lists.SortedUnique(names), func(name string) bool {
		_, isSet := os.LookupEnv(name)
		return isSet
	})
}

// FindHelperProgramsForHostSystems looks for the helper program of each system that a host has, or that its schedules
// have a helper for. It returns the systems that have one, and why the others have none.
func FindHelperProgramsForHostSystems(st *state.State) (found []string, missing map[string]plan.HelperLack) {
	var systems []string
	for _, h := range st.Hosts {
		systems = append(systems, h.System)
		for _, s := range h.Schedules {
			systems = append(systems, s.Helpers...)
		}
	}
	helpers := host.NewHelperBinaryFinder(os.Getenv("RQ_HELPER"))
	found, missing = []string{}, map[string]plan.HelperLack{}
	for _, system := range lists.SortedUnique(systems) {
		if system == "" {
			continue
		}
		if lack := helpers.CheckAvailable(system); lack != nil {
			missing[system] = plan.HelperLack{Reason: lack.Reason(), Remedy: lack.Remedy()}
		} else {
			found = append(found, system)
		}
	}
	return found, missing
}
