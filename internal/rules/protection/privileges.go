package protection

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/requeen/requeen/schema"
)

// These settings decide which commands a backup runs, and who gets its credentials.
const (
	hooks       = "hooks"
	environment = "schedule.environment"
	direct      = "direct"
)

// GrantsPrivileges reports whether a setting decides which commands a backup runs, or who gets its credentials.
func GrantsPrivileges(setting string) bool {
	return slices.Contains([]string{hooks, environment, direct}, setting)
}

func (s setting) grantsAnyPrivilege() bool { return GrantsPrivileges(s.Name) && len(s.Values) > 0 }

func (s *settings) addPrivileges(b *schema.Backup) {
	commands := slices.Concat(describeCommand("on_success", "", b.OnSuccess), describeCommand("on_failure", "", b.OnFailure))
	for _, d := range b.Data {
		commands = append(commands, describeCommand("drill of "+d.ID(), "", d.Drill)...)
		if c := d.Before; c != nil {
			commands = append(commands, describeCommand("before of "+d.ID(), c.Service, c.Args)...)
		}
		if c := d.After; c != nil {
			commands = append(commands, describeCommand("after of "+d.ID(), c.Service, c.Args)...)
		}
		if dump := d.Dump; dump != nil {
			commands = slices.Concat(commands, describeCommand("dump of "+d.ID(), dump.Service, dump.Command),
				describeCommand("restore of "+d.ID(), dump.Service, dump.Restore))
		}
	}
	s.add(hooks, commands, neverWeakens, "")
	var variables []string
	if b.Schedule != nil {
		variables = b.Schedule.Environment
	}
	s.add(environment, variables, neverWeakens, "")
	s.add(direct, valueIf(b.Direct, "true"), neverWeakens, "")
}

// commandDigestBytes is the length of the digest that identifies a command.
const commandDigestBytes = 16

// describeCommand returns the value that stands for a command, or nil if args is empty. It has a digest in place of the
// arguments, which may be secret. service is "" for a command that runs on a host.
func describeCommand(name, service string, args []string) []string {
	if len(args) == 0 {
		return nil
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", service, args))
	return []string{fmt.Sprintf("%s runs %q (%x)", name, args[0], sum[:commandDigestBytes])}
}
