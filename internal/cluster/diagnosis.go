package cluster

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// EngineRepair is the action that lets a Docker engine start after its last attempt has failed.
type EngineRepair int

// These are the repairs.
const (
	NoRepair     EngineRepair = iota // no attempt has failed
	StartAgain                       // something has changed since, so another attempt may succeed
	SetAsideFile                     // a database file is damaged, and the engine recreates it once it is moved aside
	ReplaceLog                       // the raft log is unusable; the other managers or a backup have the state
	FixByHand                        // requeen has no repair, and does not try again
)

// EngineFailureOrigin is the part of a host or swarm that causes an engine's failure. It decides which recovery
// strategy fixes the failure.
type EngineFailureOrigin int

// These are the origins.
const (
	CausedByHost           EngineFailureOrigin = iota // anything outside the swarm directory, or an unknown cause
	CausedBySwarmDirectory                            // the swarm directory, which a forced cluster and a restore replace
	CausedBySwarmObjects                              // the swarm's objects, which only a restore replaces
)

// Diagnosis describes why a Docker engine's last attempt to start has failed. It is zero if no attempt has failed.
type Diagnosis struct {
	EngineError string // the engine's error message
	Crashed     bool   // the engine's process ended; otherwise it still runs, but without its swarm
	Repair      EngineRepair
	Origin      EngineFailureOrigin
	// These fields are set for SetAsideFile: the damaged file's path, a description of its content, and of what
	// is lost without it, which is "" if nothing is lost.
	DamagedFilePath, DamagedFileDescription, LossDescription string
}

// knownEngineFailure describes a known reason why an engine fails to start. It applies if the error message contains one of
// errorPhrases or the stack trace one of stackFrames, and isConfirmed finds evidence for it on the host.
type knownEngineFailure struct {
	errorPhrases, stackFrames []string
	isConfirmed               func(h *state.Host, words string) bool // nil if no evidence is needed
	repair                    EngineRepair
	origin                    EngineFailureOrigin
	// These fields are set for SetAsideFile, as in Diagnosis. file is relative to the data root of Docker.
	damagedFilePath, damagedFileDescription, lossDescription string
}

// knownEngineFailures lists the known start failures of Docker 20.10 to 29. The first entry that applies is used.
var knownEngineFailures = []knownEngineFailure{
	// A host can come up with a wrong clock, before it has its address, or with a full disk.
	{errorPhrases: []string{"not valid before", "not valid after"}, isConfirmed: isClockCorrectNow,
		repair: StartAgain, origin: CausedBySwarmDirectory},
	{errorPhrases: []string{"cannot assign requested address"}, isConfirmed: hasListenAddressNow, repair: StartAgain},
	{errorPhrases: []string{"WAL error cannot be repaired"}, isConfirmed: canTruncateTornRaftLog, repair: StartAgain,
		origin: CausedBySwarmDirectory},

	// Swarmkit reports the first two for a damaged log, and etcd the others for a log that ends too early.
	{errorPhrases: []string{
		"irreparable WAL error", "WAL error cannot be repaired", "is out of range [lastIndex(", "Was the raft log corrupted",
	}, repair: ReplaceLog, origin: CausedBySwarmDirectory},
	{
		errorPhrases: []string{"state.commit "}, isConfirmed: isIndexOutOfRangeError,
		repair: ReplaceLog, origin: CausedBySwarmDirectory,
	},

	{errorPhrases: []string{"no space left on device"}, isConfirmed: hasFreeSpaceNow, repair: StartAgain},
	{errorPhrases: []string{"no space left on device"}, repair: FixByHand},

	// Bolt names no file when it panics. The swarm's agent calls the other parts, so it comes last.
	{errorPhrases: []string{"local-kv.db", "network controller"}, stackFrames: []string{"/libnetwork"},
		isConfirmed: isBoltCorruption,
		repair:      SetAsideFile, damagedFilePath: "network/files/local-kv.db",
		damagedFileDescription: "the host's own networks",
		lossDescription: "Networks that were created on this host with docker network create or Compose are lost, " +
			"and their containers don't start until you recreate the networks and the containers. " +
			"The swarm's networks come back"},
	{errorPhrases: []string{"volume store metadata"}, stackFrames: []string{"/volume/service."},
		isConfirmed: isBoltCorruption,
		repair:      SetAsideFile, damagedFilePath: "volumes/metadata.db",
		damagedFileDescription: "the labels and options of volumes",
		lossDescription: "Volumes lose their labels, and docker volume inspect no longer shows their options. " +
			"Their data is kept"},
	{errorPhrases: []string{"buildkit"}, stackFrames: []string{"/builder-next", "moby/buildkit/"},
		isConfirmed: isBoltCorruption,
		repair:      SetAsideFile, damagedFilePath: "buildkit", damagedFileDescription: "the build cache",
		lossDescription: "The build cache and the history of builds are lost. Images are kept"},
	{stackFrames: []string{"swarmkit/node.", "swarmkit/v2/node.", "swarmkit/agent.", "swarmkit/v2/agent."},
		isConfirmed: isBoltCorruption, repair: SetAsideFile, origin: CausedBySwarmDirectory, damagedFilePath: tasksDatabasePath,
		damagedFileDescription: tasksDatabaseDescription},
	{errorPhrases: boltCorruptionErrors, isConfirmed: hasEngineFailed, repair: SetAsideFile, origin: CausedBySwarmDirectory,
		damagedFilePath: tasksDatabasePath, damagedFileDescription: tasksDatabaseDescription},

	{errorPhrases: []string{"live-restore"}, repair: FixByHand},
	{stackFrames: []string{"/manager/orchestrator", "/manager/scheduler", "/manager/allocator"},
		repair: FixByHand, origin: CausedBySwarmObjects},
	{errorPhrases: []string{"cluster component", "swarm component"},
		stackFrames: []string{"/swarmkit/", "/daemon/cluster", "/raft"},
		repair:      FixByHand, origin: CausedBySwarmDirectory},
}

const (
	tasksDatabasePath        = "swarm/worker/tasks.db"
	tasksDatabaseDescription = "the node's copy of its tasks, which the managers send again"
)

// boltCorruptionErrors are bolt's errors for a file whose first pages are damaged.
var boltCorruptionErrors = []string{"invalid database", "checksum error", "file size too small"}

func hasEngineFailed(h *state.Host, _ string) bool { return h.Engine.Failed() }

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

func isClockCorrectNow(h *state.Host, _ string) bool {
	return h.Engine.Failed() && h.ClockSkew.Abs() <= MaxSkew
}

// hasListenAddressNow reports whether requeen has just reached the host at the address that the engine could not bind
// to.
func hasListenAddressNow(h *state.Host, message string) bool {
	namesAddress := strings.Contains(message, net.JoinHostPort(h.Address, ""))
	return h.Engine.Failed() && namesAddress && strings.HasSuffix(h.Target, "@"+h.Address)
}

// canTruncateTornRaftLog reports whether the raft log only has an incomplete last entry, and the disk has space for the copy that
// the engine makes before it truncates the log.
func canTruncateTornRaftLog(h *state.Host, _ string) bool {
	log := h.SwarmDir.Raft
	isOnlyTorn := log != nil && log.Torn && log.Damage == nil
	return h.Engine.Failed() && isOnlyTorn && (&Node{Host: *h}).LacksRoom().Code == ""
}

func hasFreeSpaceNow(h *state.Host, _ string) bool {
	return h.SwarmDir.RootTotalBytes > 0 && !IsDataRootLowOnSpace(h.SwarmDir) && !IsDataRootLowOnInodes(h.SwarmDir)
}

func isIndexOutOfRangeError(_ *state.Host, message string) bool {
	return strings.Contains(message, " is out of range [")
}

// isBoltCorruption reports whether bolt has refused a file's content, or has crashed on it. A file that is
// locked, or on a full disk, is not damaged.
func isBoltCorruption(h *state.Host, message string) bool {
	if containsAny(message, boltCorruptionErrors...) {
		return true
	}
	stack := h.Service.Stack
	return len(stack) > 0 && strings.Contains(stack[0], "bbolt")
}

// DiagnoseEngine returns why the last start of a host's Docker engine has failed, and how to repair it. It returns the zero
// value if no start has failed.
func DiagnoseEngine(h *state.Host) Diagnosis {
	d, stack := Diagnosis{Repair: FixByHand}, ""
	switch e := h.Engine; {
	case h.Looked != state.Present:
		return Diagnosis{}
	case e.Locked() && containsAny(h.Service.LastWords, "failed to start containerd", "failed to dial"):
		return Diagnosis{} // the engine has reached containerd since
	case e.Failed():
		d.EngineError = cmp.Or(inPlain(e.SwarmError), "no reason given")
	case h.Service.LastWords != "" && (!h.Service.Runs() || e.Locked()):
		d.EngineError, d.Crashed = h.Service.LastWords, true
		stack = strings.Join(h.Service.Stack, "\n")
	default:
		return Diagnosis{}
	}
	applies := func(k knownEngineFailure) bool {
		matches := containsAny(d.EngineError, k.errorPhrases...) || containsAny(stack, k.stackFrames...)
		return matches && (k.isConfirmed == nil || k.isConfirmed(h, d.EngineError))
	}
	if at := slices.IndexFunc(knownEngineFailures, applies); at >= 0 {
		k := knownEngineFailures[at]
		d.Repair, d.Origin, d.DamagedFileDescription, d.LossDescription = k.repair,
			k.origin, k.damagedFileDescription, k.lossDescription
		if k.repair == SetAsideFile {
			d.DamagedFilePath = databasePathIfUnchanged(h, k.damagedFilePath)
		}
	}
	isReplaced := d.Repair == SetAsideFile && d.DamagedFilePath == ""
	if isReplaced || d.NeedsManualRepair() && h.Service.ChangedSince {
		return Diagnosis{EngineError: d.EngineError, Crashed: d.Crashed, Repair: StartAgain, Origin: d.Origin}
	}
	return d
}

// databasePathIfUnchanged returns the full path of one of the engine's database files, or "" if somebody has moved or
// replaced the file since the failure.
func databasePathIfUnchanged(h *state.Host, file string) string {
	return lists.Find(h.Service.Databases, func(path string) bool { return strings.HasSuffix(path, "/"+file) })
}

// Diagnosis returns why the last start of the node's Docker engine has failed, or the zero value.
func (n *Node) Diagnosis() Diagnosis { return DiagnoseEngine(&n.Host) }

// WouldFailAgain reports whether another attempt to start the engine would fail in the same way.
func (d Diagnosis) WouldFailAgain() bool { return d.Repair != NoRepair && d.Repair != StartAgain }

// NeedsManualRepair reports whether the engine has crashed for a cause that no step repairs.
func (d Diagnosis) NeedsManualRepair() bool { return d.Crashed && d.Repair == FixByHand }

// Text returns the engine's error, and the damaged file if there is one, as complete sentences.
func (d Diagnosis) Text() string {
	text := fmt.Sprintf("Docker crashed with this error: %q.", d.EngineError)
	if !d.Crashed {
		text = fmt.Sprintf("Docker reports an error: %q.", d.EngineError)
	}
	if d.Repair == SetAsideFile {
		text += fmt.Sprintf(" %s is damaged. It holds %s.", d.DamagedFilePath, d.DamagedFileDescription)
	}
	return text
}

// Remedy returns the commands that repair and start the engine on its host. A manual start also clears a diagnosis that
// is out of date.
func (d Diagnosis) Remedy(s state.Service) string {
	unit := s.Name()
	start := fmt.Sprintf("systemctl reset-failed %s; systemctl start %s", unit, unit)
	switch {
	case d.Repair == SetAsideFile:
		file := words.Argument(d.DamagedFilePath)
		return strings.TrimSpace(words.Sentence(d.LossDescription) +
			fmt.Sprintf(" To set the file aside, run on that host: systemctl stop %s; mv -T --backup=numbered %s %s; %s",
				strings.TrimSpace(unit+" "+s.Socket), file, words.Argument(d.DamagedFilePath+".damaged"), start))
	case s.Runs():
		start = "systemctl restart " + unit
	}
	return fmt.Sprintf("Fix the cause (journalctl -u %s shows more), if you have not already. "+
		"Then run on that host: %s",
		s.Typed(), start)
}
