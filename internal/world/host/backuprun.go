package host

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// BackupRun is one detached backup: what it is for, what the host must be like,
// and what to stop and copy.
type BackupRun struct {
	ID         string // the backup's ID
	Cluster    string // the cluster block's label
	Backup     string // the backup block's label
	Repository string // the repository block's label
	SwarmID    string
	NodeID     string

	// Of the host as it was planned for; checked in the shell that acts.
	MachineID         string
	CertificateSHA256 string // hex, of swarm-node.crt's bytes

	Service  string // the engine's unit
	Socket   string // its socket unit, empty when there is none
	SwarmDir string
	Token    uint64
	DownMax  time.Duration // the rescue timer's, from just before the stop
	// Live copies the state while the engine runs on: nothing is stopped, started or unlocked,
	// and no timer is armed.
	Live bool

	Autolocked bool
	SealedKey  []byte // the unlock key, encrypted; kept with the run until it is removed
	UnlockKey  []byte // needed with Autolocked; on standard input and in memory only
	// NodeKeySHA256 is of swarm-node.key's bytes, in hex, as UnlockKey was proved to open
	// it: the engine is not stopped on another one. Empty: whatever it is.
	NodeKeySHA256 string
	EngineSocket  string // where the helper unlocks; empty: as the host was found

	// Confirm is asked once the host is ready, right before anything is stopped: an order
	// that was under way for long is not carried out where it gives an error. Nil: no look.
	Confirm func(context.Context) error
}

// EngineStart is what StartEngine checks and starts.
type EngineStart struct {
	MachineID string
	Service   string
	Socket    string // empty when there is none
	Cluster   string
	Token     uint64

	// The node certificate that the engine must have, hex SHA-256, and where;
	// both empty: any engine of the machine is started.
	CertificateSHA256 string
	SwarmDir          string

	// Restart stops an engine that runs before: one that has forgotten its swarm
	// remembers it only when it starts.
	Restart bool
	// SetAside is the path of a damaged database, which is renamed while the engine is stopped.
	SetAside string
	// Confirm is asked right before that, see BackupRun.
	Confirm func(context.Context) error
}

var (
	plainName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,127}$`)
	unitName  = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9:_.@\\-]{0,127}\.(service|socket)$`)
)

func checkName(what, name string) error {
	if !plainName.MatchString(name) {
		return fmt.Errorf("host: %s %q can't be used as a file's name", what, name)
	}
	return nil
}

func checkUnits(service, socket string) error {
	if !unitName.MatchString(service) || socket != "" && !unitName.MatchString(socket) {
		return fmt.Errorf("host: %q and %q are not a systemd service and socket", service, socket)
	}
	return nil
}

func checkToken(token uint64) error {
	if token > math.MaxInt64 {
		return fmt.Errorf("host: run token %d is out of a shell's range", token)
	}
	return nil
}

func (b *BackupRun) validate() error {
	err := errors.Join(checkName("backup ID", b.ID), checkName("cluster", b.Cluster),
		checkUnits(b.Service, b.Socket), checkToken(b.Token))
	if err != nil {
		return err
	}
	for what, s := range map[string]string{
		"backup": b.Backup, "repository": b.Repository, "swarm ID": b.SwarmID, "node ID": b.NodeID,
		"machine ID": b.MachineID, "certificate digest": b.CertificateSHA256, "node key digest": b.NodeKeySHA256,
		"swarm directory": b.SwarmDir, "engine socket": b.EngineSocket,
	} {
		if strings.ContainsAny(s, "\n\r\x00") {
			return fmt.Errorf("host: %s %q has a line break", what, s)
		}
	}
	switch {
	case b.MachineID == "" || b.CertificateSHA256 == "":
		return errors.New("host: a backup run without machine ID and certificate digest can't be guarded")
	case !path.IsAbs(b.SwarmDir) || path.Clean(b.SwarmDir) == "/":
		return fmt.Errorf("host: %q is not a swarm directory", b.SwarmDir)
	case b.DownMax < 30*time.Second:
		return fmt.Errorf("host: down_max is %v, but the minimum is 30s", b.DownMax)
	case b.Live && b.Autolocked:
		return errors.New("host: an engine that keeps running needs no unlock key")
	case b.Autolocked && len(bytes.TrimSpace(b.UnlockKey)) == 0:
		return errors.New("host: the swarm is auto-locked and there is no unlock key for the run")
	case bytes.ContainsAny(bytes.TrimSpace(b.UnlockKey), "\n\r\x00"):
		return errors.New("host: the unlock key has a line break")
	}
	return nil
}

// meta is the run's file of that name, which begin.sh completes.
func (b *BackupRun) meta(helper string) string {
	autolocked := "0"
	if b.Autolocked {
		autolocked = "1"
	}
	live := ""
	if b.Live {
		live = "1"
	}
	var s strings.Builder
	for _, kv := range [][2]string{
		{"id", b.ID}, {"cluster", b.Cluster}, {"backup", b.Backup}, {"repository", b.Repository},
		{"swarm_id", b.SwarmID}, {"node_id", b.NodeID}, {"machine_id", b.MachineID},
		{"certificate_sha256", b.CertificateSHA256}, {"service", b.Service}, {"socket", b.Socket},
		{"swarm_dir", path.Clean(b.SwarmDir)}, {"token", strconv.FormatUint(b.Token, 10)},
		{"down_max", strconv.Itoa(int(b.DownMax / time.Second))}, {"autolocked", autolocked},
		{"helper", helper}, {"engine_socket", b.EngineSocket},
		{"node_key_sha256", b.NodeKeySHA256}, {"live", live},
	} {
		s.WriteString(kv[0] + "=" + kv[1] + "\n")
	}
	return strings.TrimSuffix(s.String(), "\n")
}

// BeginBackup hands the run over to the host: one remote command checks the
// machine, the node certificate, the token, the room and that no other run is
// under way, writes the run's directory, arms the rescue timer and starts the
// detached unit. When it returns nil the host goes on by itself. Called again
// for the same run it finishes what is missing and doubles nothing; a run that
// ended without having stopped anything is begun anew. Its refusals are
// ErrGuard, ErrToken, ErrRunInFlight, ErrNoRoom and ErrIncomplete, and what
// b.Confirm gave.
func (h *Host) BeginBackup(ctx context.Context, b BackupRun) error {
	defer h.noteChangedBackupRun(ctx)
	if err := b.validate(); err != nil {
		return err
	}
	b.EngineSocket = cmp.Or(b.EngineSocket, h.knownSocket())
	helper := ""
	if b.Autolocked {
		var err error
		if helper, err = h.EnsureHelper(ctx); err != nil {
			return err
		}
	}
	sealed := "-\n"
	if len(b.SealedKey) > 0 {
		sealed = base64.StdEncoding.EncodeToString(b.SealedKey) + "\n"
	}
	ready := newConfirmation(ctx, b.Confirm)
	return ready.end(h.refused(h.Run(ctx, ssh.Command{
		Script: scripts.BeginBackupRun,
		Args:   []string{h.pool.stateDir(), h.pool.runDir(), b.ID, b.meta(helper), scripts.BackupUnitScript},
		Stdin:  io.MultiReader(strings.NewReader(sealed), ready, bytes.NewReader(bytes.TrimSpace(b.UnlockKey))),
		Stdout: ready.asked, Root: true,
	})))
}

// RemoveRun removes a run with its copy, timer and FIFO; one that is not there
// is removed. It refuses while the unit is at work (ErrUnitBusy) and while the
// run has the engine stopped (ErrGuard).
func (h *Host) RemoveRun(ctx context.Context, id string, token uint64) error {
	defer h.noteChangedBackupRun(ctx)
	if err := errors.Join(checkName("backup ID", id), checkToken(token)); err != nil {
		return err
	}
	return h.refused(h.Run(ctx, ssh.Command{
		Script: scripts.RemoveBackupRunFiles,
		Args:   []string{h.pool.stateDir(), h.pool.runDir(), id, strconv.FormatUint(token, 10)},
		Root:   true,
	}))
}

// NoteDisk has a manager's host note the disk with its swarm directory where nothing else names that disk, so that
// a later Probe misses it.
func (h *Host) NoteDisk(ctx context.Context, swarmDir string) error {
	if err := checkSwarmDir(swarmDir); err != nil {
		return err
	}
	return h.refused(h.Run(ctx, ssh.Command{Script: scripts.RecordUnconfiguredSwarmDisk, Args: []string{h.pool.stateDir(), swarmDir}, Root: true}))
}

// StartEngine starts an engine that is stopped, by a cut run or whatever else,
// and waits until it is active; one that is active already is left alone, but for
// e.Restart. It
// refuses while a run is at work (ErrRunInFlight), and where a recovery holds the
// engine (ErrHeld).
func (h *Host) StartEngine(ctx context.Context, e EngineStart) error {
	err := errors.Join(checkName("cluster", e.Cluster), checkUnits(e.Service, e.Socket), checkToken(e.Token))
	if err != nil {
		return err
	}
	c := ssh.Command{
		Script: h.asksEngine() + scripts.StartOrRestartEngine,
		Args: []string{h.pool.stateDir(), e.MachineID, e.Cluster, strconv.FormatUint(e.Token, 10),
			e.Service, e.Socket, e.CertificateSHA256, e.SwarmDir, "", e.SetAside},
		Root: true,
	}
	if !e.Restart && e.SetAside == "" {
		return h.refused(h.Run(ctx, c))
	}
	ready := newConfirmation(ctx, e.Confirm)
	c.Args[len(c.Args)-2], c.Stdin, c.Stdout = "restart", ready, ready.asked
	return ready.end(h.refused(h.Run(ctx, c)))
}

// OpenCopy streams a run's copy of the swarm directory as a tar archive whose
// names begin with "swarm/". The error of Close says whether it came whole; to
// close it before its end is to give it up.
func (h *Host) OpenCopy(ctx context.Context, id string) (io.ReadCloser, error) {
	if err := checkName("backup ID", id); err != nil {
		return nil, err
	}
	return h.openStream(ctx, ssh.Command{Script: openScript, Args: []string{h.pool.stateDir() + "/runs/" + id}, Root: true})
}

const openScript = `cd "$1/copy" && [ -d swarm ] || { echo "requeen: $1 holds no copy" >&2; exit 101; }
xattrs=
case $(tar --help 2>/dev/null) in *--xattrs*) xattrs=--xattrs ;; esac
exec tar --sparse --numeric-owner $xattrs -cf - swarm`
