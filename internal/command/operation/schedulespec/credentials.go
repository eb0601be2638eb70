package schedulespec

import (
	"crypto/sha256"
	"fmt"
	"os"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/schema"
)

// addCredentials adds the names of a schedule's storage credentials, and this machine's values for them. It returns an
// error for one that is neither set here nor installed on a host. seen may be nil, and then nothing is refused.
func addCredentials(cfg *schema.Config, seen *state.State, b *schema.Backup, out *reach.ScheduleInstallation) error {
	out.CredentialNames = lists.Filter(b.Schedule.Environment, state.IsCredential)
	out.LocalCredentials, out.CredentialChecksum = localCredentials(b.Schedule)
	for _, name := range out.CredentialNames {
		isInstalled := func(h state.Host) bool {
			return slices.ContainsFunc(h.Schedules, func(s state.HostSchedule) bool {
				isSource := s.Backup == b.Name || s.StoresIn == repositoryLocation(cfg, b.Name)
				return s.Cluster == cfg.Cluster.Name && isSource && slices.Contains(s.Credentials, name)
			})
		}
		if _, isSet := out.LocalCredentials[name]; !isSet && seen != nil && !slices.ContainsFunc(seen.Hosts, isInstalled) {
			return unsetVariableError(name, b)
		}
	}
	return nil
}

// checksumBytes is the length of a checksum of credentials. Plans contain it, so it is too short to identify a secret.
const checksumBytes = 2

// localCredentials returns this machine's values for a schedule's storage credentials, and their checksum.
func localCredentials(s *schema.Schedule) (values map[string][]byte, checksum string) {
	values = map[string][]byte{}
	sum := sha256.New()
	for _, name := range lists.Filter(s.Environment, state.IsCredential) {
		if value, isSet := os.LookupEnv(name); isSet {
			values[name] = []byte(value)
			_, _ = fmt.Fprintf(sum, "%s=%q\n", name, value) // a hash accepts every write
		}
	}
	return values, fmt.Sprintf("%x", sum.Sum(nil)[:checksumBytes])
}

// CredentialChecksums returns the checksum of this machine's credentials for each schedule, by the backup block's name.
func CredentialChecksums(cfg *schema.Config) map[string]string {
	checksums := map[string]string{}
	for _, b := range cfg.Backups {
		if b.Schedule != nil {
			_, checksums[b.Name] = localCredentials(b.Schedule)
		}
	}
	return checksums
}

// otherCredentialNames returns the installed credentials of a schedule that have another value on this machine.
func otherCredentialNames(installed *state.HostSchedule, fingerprints map[string]string) []string {
	return lists.Filter(installed.Credentials, func(name string) bool {
		value, isSet := os.LookupEnv(name)
		return isSet && !host.Printed(fingerprints[name], []byte(value))
	})
}
