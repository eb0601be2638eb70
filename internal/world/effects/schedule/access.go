package schedule

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/systemd"
)

func scheduleGuardFor(a ports.AccessAt, machineID string) host.ScheduleAccessGuard {
	return host.ScheduleAccessGuard{
		ClusterLabel: a.Cluster, BackupLabel: a.Backup, ExpectedMachineID: machineID, RunToken: a.Token,
	}
}

// Authorize creates a schedule's SSH key if necessary, and lets the key log in to a node. The route to that node is
// stored on the schedule's host last, because the next plan repeats the step if the route is missing.
func (room *Effects) Authorize(ctx context.Context, a ports.AccessAt) error {
	on, err := room.Reach.Host(a.On)
	if err != nil {
		return err
	}
	public, err := on.EnsureScheduleKey(ctx, scheduleGuardFor(a, a.OnMachineID))
	if err != nil || a.Node == a.On {
		return err
	}
	node, err := room.Reach.Host(a.Node)
	if err != nil {
		return err
	}
	hostKeys, err := node.AuthorizeScheduleKey(ctx, scheduleGuardFor(a, a.MachineID), a.User, a.From, public)
	if err != nil {
		return err
	}
	route := state.Route{Node: a.Node, Address: a.Address, User: a.User, Port: a.Port}
	return on.AddSSHRoute(ctx, scheduleGuardFor(a, a.OnMachineID), route, hostKeys)
}

// Revoke removes a schedule's SSH key from the authorized_keys of a node or an SFTP server. If the node is the
// schedule's own host, it deletes the key itself.
func (room *Effects) Revoke(ctx context.Context, a ports.AccessAt) error {
	if a.Server != "" {
		return room.revokeAtSFTPServer(ctx, a)
	}
	node, err := room.Reach.Host(a.Node)
	if err != nil {
		return err
	}
	if a.Node == a.On {
		return node.RemoveScheduleKey(ctx, scheduleGuardFor(a, a.MachineID))
	}
	if err := node.RevokeScheduleKey(ctx, scheduleGuardFor(a, a.MachineID)); err != nil || a.On == "" {
		return err
	}
	return room.Reach.OnHost(a.On, func(on host.Machine) error {
		return on.RemoveSSHRoute(ctx, scheduleGuardFor(a, a.OnMachineID), a.Node)
	})
}

// sftpKeyTimeout limits all attempts to authorize a key at one SFTP server.
const sftpKeyTimeout = 2 * time.Minute

// revokeAtSFTPServer removes a schedule's key from an SFTP server, which no repository block may name any more. The
// schedule's route is removed even if that fails, so that a server which is gone fails only one run.
func (room *Effects) revokeAtSFTPServer(ctx context.Context, a ports.AccessAt) error {
	notRemoved := removeKeyFromServer(ctx, a)
	if err := ctx.Err(); err != nil {
		return err
	}
	if a.On != "" {
		err := room.Reach.OnHost(a.On, func(on host.Machine) error {
			return on.RemoveSFTPRoute(ctx, scheduleGuardFor(a, a.OnMachineID), a.Server)
		})
		if err != nil {
			return err
		}
	}
	if notRemoved != nil {
		return fmt.Errorf("%w for %s on %s (%s): %s", ports.ErrKeyNotRevoked, a.User, a.Server, a.Key,
			words.Clause(diag.From(notRemoved)[0].Summary))
	}
	return nil
}

func removeKeyFromServer(ctx context.Context, a ports.AccessAt) error {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	home := url.URL{Scheme: "sftp", User: url.User(a.User), Host: net.JoinHostPort(a.Server, strconv.Itoa(a.Port)), Path: "/~"}
	r, err := repository.Open(ctx, repository.Options{Name: a.Server, URL: home.String(), Cluster: a.Cluster})
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }()
	server, _ := r.SSHServer() // every sftp:// repository has one
	return server.RemoveKey(ctx, a.Key)
}

// sftpLoginFailure explains why a schedule could not be given a login on a repository's SFTP server. It matters only if
// the schedule's preflight check also fails for that repository, because root on the host may have its own login.
type sftpLoginFailure struct{ repository, detail, remedy string }

// authorizeAtSFTPServers lets a schedule's SSH key log in to the SFTP servers of the given repositories, as the user
// that this machine uses. It returns a failure for each repository where that did not work.
func (room *Effects) authorizeAtSFTPServers(
	ctx context.Context, h host.Machine, s ports.ScheduleAt, labels []string,
) ([]sftpLoginFailure, error) {
	if len(labels) == 0 {
		return nil, nil
	}
	identity := host.ScheduleAccessGuard{
		ClusterLabel: s.Cluster, BackupLabel: s.Backup, ExpectedMachineID: s.Host.MachineID, RunToken: s.Token,
	}
	public, err := h.EnsureScheduleKey(ctx, identity)
	if err != nil {
		return nil, err
	}
	key := repository.AuthorizedKey{Public: public, From: room.Reach.Nodes[s.Node].Address,
		Owner: "requeen-schedule-" + systemd.ScheduleName(s.Cluster, s.Backup) + "@" + state.MachineMark(s.Host.MachineID)}
	var failures []sftpLoginFailure
	for _, label := range labels {
		var login host.SFTPLogin
		var notAdded, loginErr error
		limited, cancel := context.WithTimeout(ctx, sftpKeyTimeout)
		err := room.onRepository(limited, label, func(limited context.Context, r *repository.Repository) error {
			server, ok := r.SSHServer()
			if !ok {
				return fmt.Errorf("repository %q is not on an SFTP server", label)
			}
			found, err := server.Login(limited)
			if err != nil {
				return err
			}
			login = host.SFTPLogin(found)
			notAdded = server.AddKey(limited, key, func(from string) error {
				loginErr = h.AddSFTPRoute(limited, identity, login, from)
				return loginErr
			})
			return nil
		})
		cancel()
		if err != nil {
			failures = append(failures, sftpLoginFailure{
				repository: label,
				detail:     "The schedule can't reuse this machine's login: " + words.Sentence(err.Error()),
			})
			continue
		}
		if loginErr != nil {
			failures = append(failures, describeLoginFailure(label, s.Node, public, login, notAdded, loginErr))
		}
	}
	return failures, nil
}

func describeLoginFailure(label, node, publicKey string, l host.SFTPLogin, addKeyErr, loginErr error) sftpLoginFailure {
	if l.Port == 22 && strings.HasSuffix(strings.ToLower(l.Host), ".your-storagebox.de") {
		return sftpLoginFailure{label, "On port 22, a Storage Box ignores keys in OpenSSH's format, such as the schedule's.",
			fmt.Sprintf("Turn on SSH support for the box, and check that your own key logs you in on port 23. "+
				"Write that port into the repository's url, as in sftp://%s@%s:23/~/DIRECTORY.", l.User, l.Host)}
	}
	byHand := fmt.Sprintf("Add the key in the settings of the user %s on %s, "+
		"or type this there as root, with the file that sshd reads:\n"+
		"$ printf '\\n%%s\\n' 'restrict,command=\"internal-sftp\" %s' >>~%[1]s/.ssh/authorized_keys\n", l.User, l.Host, publicKey)
	if addKeyErr != nil {
		return sftpLoginFailure{label,
			"requeen can't add the schedule's key there: " + words.Sentence(addKeyErr.Error()), byHand}
	}
	return sftpLoginFailure{label,
		"The schedule's key is in the login's .ssh/authorized_keys, but " + words.Sentence(loginErr.Error()),
		fmt.Sprintf("Check that %s reaches port %d of %s. "+
			"If it does, the server reads authorized keys from another location. %s", node, l.Port, l.Host, byHand)}
}

// addLoginFailuresToFindings adds the explanation of each login failure to the preflight check's finding about the same
// repository. It ignores failures for repositories that passed the check.
func addLoginFailuresToFindings(result *host.RehearsalResult, failures []sftpLoginFailure) {
	for _, f := range failures {
		at, isUnusable := result.FindingIndexByRepository[f.repository]
		hasFinding := at >= 0 && at < len(result.Findings)
		switch {
		case !isUnusable || !hasFinding:
		case f.remedy == "":
			result.Findings[at].Detail += " " + f.detail
		default:
			result.Findings[at].Detail = f.detail
			result.Findings[at].Remedy = f.remedy + " Then run: requeen apply"
		}
	}
}
