package host

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/host/systemd"
)

// ScheduleAccessGuard identifies a schedule whose SSH access is to be changed, and holds the values that the host checks first.
type ScheduleAccessGuard struct {
	// ClusterLabel and BackupLabel are the labels of the schedule's cluster and backup blocks.
	ClusterLabel, BackupLabel string
	// ExpectedMachineID is the machine ID that the host must have.
	ExpectedMachineID string
	// RunToken is the run token. The host refuses the change if it has seen a higher one.
	RunToken uint64
}

// These patterns validate the keys and user names that hosts report. The values are written to SSH files on other
// hosts, so nothing else may pass.
var (
	publicKeyPattern = regexp.MustCompile(`^[a-z][A-Za-z0-9@.-]* [A-Za-z0-9+/]+=*`)
	userNamePattern  = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.@-]*$`)
)

// scheduleSSHConfigFormat is the format string of the ssh_config file that a schedule's runs use. The routes to nodes
// take precedence over root's own configuration. An IdentityFile hides ssh's default keys, so the file names them
// again.
const scheduleSSHConfigFormat = `# Of requeen: it is replaced and removed by the plan.
Include "%[1]s/nodes/*.conf"
Include ~/.ssh/config /etc/ssh/ssh_config /usr/etc/ssh/ssh_config
Match exec "test -f ~/.ssh/id_rsa"
  IdentityFile ~/.ssh/id_rsa
Match exec "test -f ~/.ssh/id_ecdsa"
  IdentityFile ~/.ssh/id_ecdsa
Match exec "test -f ~/.ssh/id_ed25519"
  IdentityFile ~/.ssh/id_ed25519
Match all
  IdentityFile "%[1]s/key"
`

// sshHostBlockFormat is the format string of a route: the ssh_config Host block with which a schedule reaches one node
// or SFTP server. The host probe parses its first line.
const sshHostBlockFormat = `# %[2]s %[3]s %[4]s %[5]d
Host %[6]s
  HostName %[3]s
  User %[4]s
  Port %[5]d
  ProxyCommand none
  PubkeyAuthentication yes
  IdentityFile "%[1]s/key"
  IdentitiesOnly yes
  HostKeyAlias %[3]s
  CheckHostIP no
  StrictHostKeyChecking yes
  UserKnownHostsFile "%[1]s/nodes/%[2]s.known_hosts"
  GlobalKnownHostsFile /dev/null
`

func sshAliasForNode(node string) string { return "requeen." + node }

// ScheduleSSHConfigPath returns the path of the ssh_config file of the schedule that is installed in dir on this machine. It
// returns "" if the schedule has no such file.
func ScheduleSSHConfigPath(dir string) string {
	config := filepath.Join(dir, "ssh", "config")
	if _, err := os.Stat(config); err != nil {
		return ""
	}
	return config
}

// ScheduleSSHAlias returns the Host alias that a schedule's ssh_config file, at the path config, defines for a node. It returns
// "" if the file defines none.
func ScheduleSSHAlias(config, node string) string {
	if _, err := os.Stat(filepath.Join(filepath.Dir(config), "nodes", node+".conf")); err != nil {
		return ""
	}
	return sshAliasForNode(node)
}

func (h *Host) scheduleSSHDir(a ScheduleAccessGuard) string {
	return h.pool.stateDir() + "/schedules/" + systemd.ScheduleName(a.ClusterLabel, a.BackupLabel) + "/ssh"
}

// runSSHAccessScript runs a script that changes a schedule's SSH access, and returns its output. The script gets the
// schedule's name and guard values before args.
func (h *Host) runSSHAccessScript(ctx context.Context, script string, a ScheduleAccessGuard, args ...string) (string, error) {
	if !scheduleLabel.MatchString(a.ClusterLabel) || !scheduleLabel.MatchString(a.BackupLabel) {
		return "", fmt.Errorf("host: %q and %q are not the labels of a schedule", a.ClusterLabel, a.BackupLabel)
	}
	if err := checkToken(a.RunToken); err != nil {
		return "", err
	}
	guards := []string{
		h.pool.stateDir(), systemd.ScheduleName(a.ClusterLabel, a.BackupLabel),
		a.ClusterLabel, strconv.FormatUint(a.RunToken, 10), a.ExpectedMachineID,
	}
	out, err := h.Output(ctx, ssh.Command{Script: script, Args: append(guards, args...), Root: true})
	return out, h.refused(err)
}

// EnsureScheduleKey creates a schedule's SSH key on the host unless it exists, and returns the public key.
func (h *Host) EnsureScheduleKey(ctx context.Context, a ScheduleAccessGuard) (string, error) {
	config := fmt.Sprintf(scheduleSSHConfigFormat, h.scheduleSSHDir(a))
	out, err := h.runSSHAccessScript(ctx, scripts.ManageScheduleKey, a, "make", config)
	public := publicKeyPattern.FindString(out)
	if err == nil && public == "" {
		err = fmt.Errorf("ssh-keygen on %s printed no public key", h.Target().Name)
	}
	return public, err
}

// RemoveScheduleKey removes a schedule's SSH key from the host, along with the schedule's ssh_config entries.
func (h *Host) RemoveScheduleKey(ctx context.Context, a ScheduleAccessGuard) error {
	_, err := h.runSSHAccessScript(ctx, scripts.ManageScheduleKey, a, "remove")
	return err
}

// AddSSHRoute adds an ssh_config entry with which a schedule's runs on this host reach a node. The node must present one
// of hostKeys. AddSSHRoute tries the login, and does not keep an entry that fails.
func (h *Host) AddSSHRoute(ctx context.Context, a ScheduleAccessGuard, r state.Route, hostKeys []string) error {
	_, err := netip.ParseAddr(r.Address)
	hasValidNames := scheduleLabel.MatchString(r.Node) && userNamePattern.MatchString(r.User)
	if err != nil || !hasValidNames {
		return fmt.Errorf("host: %q at %q as %q can't be written to ssh's configuration", r.Node, r.Address, r.User)
	}
	var known strings.Builder
	for _, key := range hostKeys {
		known.WriteString(r.Address + " " + key + "\n")
	}
	alias := sshAliasForNode(r.Node)
	config := fmt.Sprintf(sshHostBlockFormat, h.scheduleSSHDir(a), r.Node, r.Address, r.User, r.Port, alias)
	_, err = h.runSSHAccessScript(ctx, scripts.ManageScheduleKey, a, "route", r.Node, alias, config, known.String())
	return err
}

// RemoveSSHRoute removes the ssh_config entry with which a schedule's runs on this host reach a node.
func (h *Host) RemoveSSHRoute(ctx context.Context, a ScheduleAccessGuard, node string) error {
	if !scheduleLabel.MatchString(node) {
		return fmt.Errorf("host: %q is not the name of a node", node)
	}
	_, err := h.runSSHAccessScript(ctx, scripts.ManageScheduleKey, a, "forget", node)
	return err
}

// AuthorizeScheduleKey adds a schedule's public key to the authorized_keys of user on this host, restricted to the
// address from. It returns the public host keys of the host's sshd.
func (h *Host) AuthorizeScheduleKey(ctx context.Context, a ScheduleAccessGuard, user, from, public string) ([]string, error) {
	if _, err := netip.ParseAddr(from); err != nil || !userNamePattern.MatchString(user) {
		return nil, fmt.Errorf("host: no key can be authorized for the user %q from %q", user, from)
	}
	authorizedLine := state.AuthorizedKeysLine(a.ClusterLabel, a.BackupLabel, from, public)
	out, err := h.runSSHAccessScript(ctx, scripts.UpdateAuthorizedKeys, a, user, authorizedLine)
	var hostKeys []string
	for line := range strings.Lines(out) {
		if key := publicKeyPattern.FindString(line); key != "" {
			hostKeys = append(hostKeys, key)
		}
	}
	return hostKeys, err
}

// RevokeScheduleKey removes a schedule's key from authorized_keys on this host.
func (h *Host) RevokeScheduleKey(ctx context.Context, a ScheduleAccessGuard) error {
	_, err := h.runSSHAccessScript(ctx, scripts.UpdateAuthorizedKeys, a, "", "")
	return err
}

// parseSSHAccess returns the host's SSH login and the schedules' keys, routes and authorized_keys lines. It reads them
// from the lines that the shell function list_access prints as part of a probe's output.
func parseSSHAccess(text string) (a state.Access) {
	for line := range strings.SplitSeq(text, "\n") {
		key, value, _ := strings.Cut(line, "=")
		first, rest, _ := strings.Cut(value, " ")
		cluster, backup, _ := strings.Cut(first, ":")
		switch key {
		case "access.login":
			port, _ := strconv.Atoi(rest)
			a.User, a.Port = first, cmp.Or(port, 22)
		case "access.grant":
			user, authorized, _ := strings.Cut(rest, " ")
			a.Grants = append(a.Grants, state.Grant{Cluster: cluster, Backup: backup, User: user, Line: authorized})
		case "access.key":
			a.Keys = append(a.Keys, state.ScheduleKey{
				Cluster: cluster, Backup: backup, Public: publicKeyPattern.FindString(rest),
			})
		case "access.route":
			if f := strings.Fields(value); len(f) >= 4 && len(a.Keys) > 0 {
				port, _ := strconv.Atoi(f[3])
				k := &a.Keys[len(a.Keys)-1]
				k.Routes = append(k.Routes, state.Route{
					Node: f[0], Address: f[1], User: f[2], Port: port, HostKeys: ssh.Fingerprints(f[4:]),
				})
			}
		}
	}
	return a
}
