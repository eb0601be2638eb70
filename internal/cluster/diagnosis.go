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

// Repair is what makes an engine come up whose last attempt has failed.
type Repair int

// The repairs.
const (
	NoRepair     Repair = iota // no attempt has failed
	StartAgain                 // something has changed since, so another attempt may succeed
	SetAsideFile               // a database is damaged, and the engine makes a new one
	ReplaceLog                 // the raft log is of no use: the other managers, or a backup, have the state
	FixByHand                  // requeen has no repair, and does not try again
)

// Origin is where a failure comes from. It decides which recovery removes it.
type Origin int

// The origins.
const (
	OfHost      Origin = iota // anything outside the swarm directory, and what is not known
	OfDirectory               // the swarm directory, which a forced cluster and a restore replace
	OfObjects                 // the swarm's objects, which only a restore replaces
)

// Diagnosis is why an engine's last attempt to come up has failed. It is zero where none has.
type Diagnosis struct {
	Words   string // the engine's own
	Crashed bool   // its process ended; otherwise it runs, and gave up its swarm
	Repair  Repair
	Origin  Origin
	// Of SetAsideFile: the path, what is in it, and what is lost without it; "" where nothing is.
	File, Holds, Loss string
}

// knownCause is a row of the table. It applies if the engine's words have one of says, or its stack
// one of frames, and the host shows the evidence.
type knownCause struct {
	says, frames []string
	evidence     func(h *state.Host, words string) bool // nil: none is needed
	repair       Repair
	origin       Origin
	// Of SetAsideFile; file is below the data root.
	file, holds, loss string
}

// knownCauses are the failures of engines 20.10 to 29. The first row that applies counts.
var knownCauses = []knownCause{
	// A host can come up with a wrong clock, before it has its address, or with a full disk.
	{says: []string{"not valid before", "not valid after"}, evidence: clockIsRight, repair: StartAgain, origin: OfDirectory},
	{says: []string{"cannot assign requested address"}, evidence: hasAddress, repair: StartAgain},
	{says: []string{"WAL error cannot be repaired"}, evidence: canRepairLog, repair: StartAgain, origin: OfDirectory},

	// Swarmkit says the first two of a damaged log, and etcd the others of one that ends too early.
	{says: []string{"irreparable WAL error", "WAL error cannot be repaired", "is out of range [lastIndex(", "Was the raft log corrupted"},
		repair: ReplaceLog, origin: OfDirectory},
	{says: []string{"state.commit "}, evidence: isOutOfRange, repair: ReplaceLog, origin: OfDirectory},

	{says: []string{"no space left on device"}, evidence: hasRoom, repair: StartAgain},
	{says: []string{"no space left on device"}, repair: FixByHand},

	// Bolt names no file when it panics. The swarm's agent calls the other parts, so it comes last.
	{says: []string{"local-kv.db", "network controller"}, frames: []string{"/libnetwork"}, evidence: isOfDatabase, repair: SetAsideFile,
		file: "network/files/local-kv.db", holds: "the host's own networks",
		loss: "Networks that were made on this host with docker network create or Compose are lost, and their containers don't start until both are made again. The swarm's networks come back"},
	{says: []string{"volume store metadata"}, frames: []string{"/volume/service."}, evidence: isOfDatabase, repair: SetAsideFile,
		file: "volumes/metadata.db", holds: "the labels and options of volumes",
		loss: "Volumes lose their labels, and docker volume inspect shows no options any more. Their data stays"},
	{says: []string{"buildkit"}, frames: []string{"/builder-next", "moby/buildkit/"}, evidence: isOfDatabase, repair: SetAsideFile,
		file: "buildkit", holds: "the build cache",
		loss: "The build cache and the history of builds are lost. Images stay"},
	{frames: []string{"swarmkit/node.", "swarmkit/v2/node.", "swarmkit/agent.", "swarmkit/v2/agent."}, evidence: isOfDatabase,
		repair: SetAsideFile, origin: OfDirectory, file: tasksFile, holds: tasksHeld},
	{says: boltRefusals, evidence: gaveUp, repair: SetAsideFile, origin: OfDirectory, file: tasksFile, holds: tasksHeld},

	{says: []string{"live-restore"}, repair: FixByHand},
	{frames: []string{"/manager/orchestrator", "/manager/scheduler", "/manager/allocator"}, repair: FixByHand, origin: OfObjects},
	{says: []string{"cluster component", "swarm component"}, frames: []string{"/swarmkit/", "/daemon/cluster", "/raft"}, repair: FixByHand, origin: OfDirectory},
}

const (
	tasksFile = "swarm/worker/tasks.db"
	tasksHeld = "the node's copy of its tasks, which the managers send again"
)

// boltRefusals are bolt's errors for a file whose first pages are damaged.
var boltRefusals = []string{"invalid database", "checksum error", "file size too small"}

func gaveUp(h *state.Host, _ string) bool { return h.Engine.Failed() }

func hasAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

func clockIsRight(h *state.Host, _ string) bool {
	return h.Engine.Failed() && h.ClockSkew.Abs() <= MaxSkew
}

// hasAddress reports whether requeen has just reached the host at the address that the engine missed.
func hasAddress(h *state.Host, words string) bool {
	return h.Engine.Failed() && strings.Contains(words, net.JoinHostPort(h.Address, "")) && strings.HasSuffix(h.Target, "@"+h.Address)
}

// canRepairLog reports whether there is room for the copy that an engine makes before it takes the torn
// end off its raft log.
func canRepairLog(h *state.Host, _ string) bool {
	log := h.SwarmDir.Raft
	isOnlyTorn := log != nil && log.Torn && log.Damage == nil
	return h.Engine.Failed() && isOnlyTorn && (&Node{Host: *h}).LacksRoom().Code == ""
}

func hasRoom(h *state.Host, _ string) bool {
	return h.SwarmDir.RootTotalBytes > 0 && !LacksRootBytes(h.SwarmDir) && !LacksRootInodes(h.SwarmDir)
}

func isOutOfRange(_ *state.Host, words string) bool {
	return strings.Contains(words, " is out of range [")
}

// isOfDatabase reports whether bolt has refused a file's content, or has crashed on it. A file that is
// locked, or on a full disk, is not damaged.
func isOfDatabase(h *state.Host, words string) bool {
	if hasAny(words, boltRefusals...) {
		return true
	}
	stack := h.Service.Stack
	return len(stack) > 0 && strings.Contains(stack[0], "bbolt")
}

// Diagnose matches the last failed attempt of a host's engine against the known causes.
func Diagnose(h *state.Host) Diagnosis {
	d, stack := Diagnosis{Repair: FixByHand}, ""
	switch e := h.Engine; {
	case h.Looked != state.Present:
		return Diagnosis{}
	case e.Locked() && hasAny(h.Service.LastWords, "failed to start containerd", "failed to dial"):
		return Diagnosis{} // it has reached containerd since
	case e.Failed():
		d.Words = cmp.Or(inPlain(e.SwarmError), "no reason given")
	case h.Service.LastWords != "" && (!h.Service.Runs() || e.Locked()):
		d.Words, d.Crashed, stack = h.Service.LastWords, true, strings.Join(h.Service.Stack, "\n")
	default:
		return Diagnosis{}
	}
	if at := slices.IndexFunc(knownCauses, func(k knownCause) bool {
		return (hasAny(d.Words, k.says...) || hasAny(stack, k.frames...)) && (k.evidence == nil || k.evidence(h, d.Words))
	}); at >= 0 {
		k := knownCauses[at]
		d.Repair, d.Origin, d.Holds, d.Loss = k.repair, k.origin, k.holds, k.loss
		if k.repair == SetAsideFile {
			d.File = suspect(h, k.file)
		}
	}
	isReplaced := d.Repair == SetAsideFile && d.File == ""
	if isReplaced || d.NeedsHand() && h.Service.ChangedSince {
		return Diagnosis{Words: d.Words, Crashed: d.Crashed, Repair: StartAgain, Origin: d.Origin}
	}
	return d
}

// suspect returns the path of a database, "" where somebody has moved or replaced it since the failure.
func suspect(h *state.Host, file string) string {
	return lists.Find(h.Service.Databases, func(path string) bool { return strings.HasSuffix(path, "/"+file) })
}

// Diagnosis is that of the node's engine.
func (n *Node) Diagnosis() Diagnosis { return Diagnose(&n.Host) }

// Lasts reports whether another attempt would fail in the same way.
func (d Diagnosis) Lasts() bool { return d.Repair != NoRepair && d.Repair != StartAgain }

// NeedsHand reports whether the engine has crashed for a cause that no step repairs.
func (d Diagnosis) NeedsHand() bool { return d.Crashed && d.Repair == FixByHand }

// Text is the diagnosis in sentences.
func (d Diagnosis) Text() string {
	text := fmt.Sprintf("Docker crashed with this error: %q.", d.Words)
	if !d.Crashed {
		text = fmt.Sprintf("Docker reports an error: %q.", d.Words)
	}
	if d.Repair == SetAsideFile {
		text += fmt.Sprintf(" %s is damaged. It holds %s.", d.File, d.Holds)
	}
	return text
}

// Remedy says what to do by hand on the host. A start by hand also ends a diagnosis that is out of date.
func (d Diagnosis) Remedy(s state.Service) string {
	unit := s.Name()
	start := fmt.Sprintf("systemctl reset-failed %s; systemctl start %s", unit, unit)
	switch {
	case d.Repair == SetAsideFile:
		file := words.Argument(d.File)
		return strings.TrimSpace(words.Sentence(d.Loss) + fmt.Sprintf(" To set it aside, type there: systemctl stop %s; mv -T --backup=numbered %s %s; %s",
			strings.TrimSpace(unit+" "+s.Socket), file, words.Argument(d.File+".damaged"), start))
	case s.Runs():
		start = "systemctl restart " + unit
	}
	return fmt.Sprintf("Fix the cause (journalctl -u %s shows more). Then, or if it is fixed already, type there: %s", s.Typed(), start)
}
