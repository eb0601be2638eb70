// Package simulator runs scripts of events against whole requeen commands, and checks invariants against its own
// model of the applications' writes. README.md lists the events and the invariants.
//
// A script runs on a Backend: in memory (package simcluster), or on the lab's real engines.
package simulator

import (
	"strings"
	"time"
)

// Backend is a cluster, and the machine on which requeen is typed. A method fails the test if it can't do its work.
type Backend interface {
	// Requeen runs a command in the directory of the configuration.
	Requeen(Invocation) Result
	// Docker runs a docker command on a host.
	Docker(host string, args ...string) error
	// Image returns the image of a service: a database server, or else a process that only waits.
	Image(isDatabase bool) string

	// AddHost boots a host that is in no swarm, and returns its address.
	AddHost(name string) string
	Join(host string, isManager bool) error
	PowerOff(host string)
	PowerOn(host string)
	StopDocker(host string)
	Reinstall(host string)
	WipeSwarmDirectory(host string)
	SetHostname(host, hostname string)
	ExchangeAddresses(host, other string)
	MakeDirectory(host, dir string)
	// CopyDirectory replaces a directory by a copy of the one at the same path, on another host or on the same.
	CopyDirectory(from, to, dir string)
	SetShareMounted(host string, isMounted bool)
	SetStorageDown(isDown bool)
	EraseSwarmLabels(manager string) error
	SwarmLabel(manager, name string) (string, error)
	SetSwarmLabel(manager, name, value string) error
	RemoveRecordCopy(host string)
	RemoveHolds(host string)
	// RemoveHolders removes the containers with which requeen protects volumes from a prune.
	RemoveHolders(host string)
	// Prefer makes the scheduler choose a host among otherwise equal ones.
	Prefer(host string)

	// Settle waits until the swarm has reacted to the last change.
	Settle()
	Wait(time.Duration)

	Tasks() []Task
	Write(t Task, files ...string)
	Remove(t Task, files ...string)
	// Files lists the absolute paths of the applications' files on a host, including those that are set aside.
	Files(host string) []string
}

// SharePath is where hosts mount the one network share.
const SharePath = "/mnt/share"

// VolumePath is the directory of a volume on its host.
func VolumePath(name string) string { return "/var/lib/docker/volumes/" + name + "/_data" }

// Task is a running container of a service.
type Task struct {
	ID, Service, Host string
	// Files are the paths of the files in its first writable mount.
	Files []string
}

// Invocation is one command line of requeen.
type Invocation struct {
	Args []string
	// StateDir has the journals. A fresh clone gets an empty one.
	StateDir string
	Fault    Fault
	// BeforeStop returns the name of a last file that a task writes when the command stops it, or "".
	// A backend may ignore it.
	BeforeStop func(Task) string
}

// Fault selects one outside call of a command. The zero value selects none.
type Fault struct {
	// Pattern is a part of the names of the calls that count, such as "w1 Probe" or "POST /services". A * stands
	// for any text.
	Pattern string
	// Except is a part of the names of calls that do not count, or "".
	Except string
	Nth    int // from 1
	// Kills ends the command at that call. Otherwise only the call fails.
	Kills bool
	// Lasts makes all later calls with the pattern fail, too.
	Lasts bool
	// LosesReply lets the call take effect before it fails.
	LosesReply bool
	// IsDenied makes the call fail for lack of permission, and not with a lost connection.
	IsDenied bool
	// StopsDockerOn names a host whose Docker stops before that call, which itself succeeds.
	StopsDockerOn string
}

// Matches reports whether a call counts.
func (f Fault) Matches(call string) bool {
	for part := range strings.SplitSeq(f.Pattern, "*") {
		_, rest, isFound := strings.Cut(call, part)
		if call = rest; !isFound {
			return false
		}
	}
	return f.Except == "" || !strings.Contains(call, f.Except)
}

// Result is how a command has ended.
type Result struct {
	Status         int
	Stdout, Stderr string
	// Hit is the name of the call that the fault has hit, or "".
	Hit string
	// LeftLocks are the locks that the command has taken and not released. A backend may leave it empty.
	LeftLocks []string
}

// StatusKilled is the exit status of a killed command.
const StatusKilled = 137

func (r Result) output() string { return r.Stdout + r.Stderr }
