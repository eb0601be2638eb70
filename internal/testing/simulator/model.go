package simulator

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan/document"
)

// The kinds of services.
const (
	kindFiles    = "files"    // has a named volume
	kindDatabase = "database" // PostgreSQL on a named volume
	kindBind     = "bind"     // has a directory of its host
	kindShare    = "share"    // has the network share
	kindCache    = "cache"    // has a volume whose loss does no harm
	kindWeb      = "web"      // has no data
	kindAgent    = "agent"    // is global, and reads a directory of each host
	kindCron     = "cron"     // exits 0, and is started again after a day
)

// service is what the model knows of a service. It never asks requeen. A write is a file with a unique number.
type service struct {
	name, kind string
	constraint string
	replicas   int
	isBroken   bool // by a bad release
	isRemoved  bool
	// isExcluded is set while the backup block leaves its data out.
	isExcluded bool
	// hasDump is set while a database block names it. With hasOnlyDump its volume is excluded.
	hasDump, hasOnlyDump bool
	mirror               mirrorState
	// directoryBlock is the label of the block that declares its directory, or "".
	directoryBlock string
	// wasLeftOut is set once -exclude has named its data.
	wasLeftOut bool
	// wasSeen is set once any apply or backup has run beside the service.
	wasSeen bool
	// isKnown is set once a successful apply or backup has met the service. requeen can't know what happened before.
	isKnown bool
	// isAfresh is set if it has replaced a service of its name and that one's data. A recovery may bring that one back.
	isAfresh bool
	// wasMovedByHand is set once it has two good copies. A recovery may find the choice between them still open.
	wasMovedByHand bool
	// hasNewApproval is set from the choice of a copy until the next backup. The loss of all managers loses that choice.
	hasNewApproval bool

	// acknowledged are the writes that every task must see.
	acknowledged []string
	// diverged are the writes of tasks that lacked acknowledged ones. They must be visible too, unless an alarm has
	// told the user of the second copy.
	diverged    []string
	wasReported bool
	// reportedTaskIDs are the tasks that lacked acknowledged writes when an alarm said so. That covers their own writes.
	reportedTaskIDs []string
	// writers are the tasks that have made the diverged writes.
	writers map[string]Task
	// backedUp are the acknowledged writes as of the newest good backup.
	backedUp []string
	// formerlyBackedUp are those as of the good backup before it.
	formerlyBackedUp []string
	// goodBackupsInARow counts the good backups since its data were restored or any harm was done.
	goodBackupsInARow int
	// discarded are the writes that a requested restore has undone. No recovery may bring them back.
	discarded []string
	// lastSeen are the writes that its last task had when it wrote.
	lastSeen []string
	// lastReplaced is lastSeen from before a task last wrote without some of those writes.
	lastReplaced []string
	// records is how many files were imported in bulk.
	records int
	// cause is the event after which a task first lacked writes.
	cause string

	walModel
}

func (s *service) isDurable() bool {
	return slices.Contains([]string{kindFiles, kindDatabase, kindBind, kindShare}, s.kind)
}

func (s *service) shouldRun() bool {
	return s.replicas > 0 && !s.isBroken && !s.isRemoved && s.kind != kindCron
}

// volume returns the name of the service's volume, or "".
func (s *service) volume() string {
	switch s.kind {
	case kindFiles, kindDatabase:
		return s.name + "_data"
	case kindCache:
		return s.name + "_cache"
	}
	return ""
}

// directory returns where a host has the service's data, or "".
func (s *service) directory() string {
	switch {
	case s.volume() != "":
		return VolumePath(s.volume())
	case s.kind == kindBind:
		return "/srv/" + s.name
	case s.kind == kindShare:
		return SharePath
	}
	return ""
}

// source is requeen's name for the service's data.
func (s *service) source() string {
	if s.hasOnlyDump {
		return s.dumpSource()
	}
	return s.homeID()
}

// homeID is requeen's name for the volume or the directory of a service.
func (s *service) homeID() string {
	if s.volume() != "" {
		return "volume." + s.volume()
	}
	return "directory." + cmp.Or(s.directoryBlock, s.directory())
}

const writePrefix = "write-"

func writeName(number int) string { return fmt.Sprintf("%s%04d", writePrefix, number) }

func isWrite(file string) bool { return strings.HasPrefix(path.Base(file), writePrefix) }

// writes returns the writes that a task sees, without those that a restore has set aside within its mount.
func (t Task) writes() []string {
	return lists.Filter(t.Files, func(file string) bool { return strings.HasPrefix(file, writePrefix) })
}

func without(list, others []string) []string {
	return lists.Filter(list, func(name string) bool { return !slices.Contains(others, name) })
}

func intersection(list, others []string) []string { return without(list, without(list, others)) }

func (r *Run) tasksOf(s *service) []Task {
	return lists.Filter(r.backend.Tasks(), func(t Task) bool { return t.Service == s.name })
}

// acknowledge returns the name of a task's next write, and adds it to the model. It returns "" if the task has no data.
func (r *Run) acknowledge(t Task) string {
	s := r.serviceOf(t)
	if s.directory() == "" {
		return ""
	}
	name := writeName(r.nextNumber())
	if len(without(s.lastSeen, t.Files)) > 0 {
		s.lastReplaced = s.lastSeen
	}
	if s.lastSeen = append(t.writes(), name); s.kind == kindDatabase {
		s.noteCommit(t, name)
	}
	switch {
	case !s.isDurable():
	case r.awaitsRestore(s):
	case len(without(s.acknowledged, t.Files)) == 0:
		s.acknowledged = append(s.acknowledged, name)
	default:
		s.diverged, s.cause = append(s.diverged, name), cmp.Or(s.cause, r.event)
		s.writers[name], s.wasReported = t, s.wasReported || slices.Contains(s.reportedTaskIDs, t.ID)
	}
	return name
}

// settle waits for the swarm, and has each task write once.
func (r *Run) settle() {
	r.backend.Settle()
	tasks := r.backend.Tasks()
	slices.SortStableFunc(tasks, func(a, b Task) int { return strings.Compare(a.Service+a.Host, b.Service+b.Host) })
	for i, t := range tasks {
		if isReplica := i > 0 && tasks[i-1].Service == t.Service; isReplica { // it may see the last write
			t.Files = lists.Find(r.backend.Tasks(), func(now Task) bool { return now.ID == t.ID }).Files
		}
		if name := r.acknowledge(t); name != "" {
			r.backend.Write(t, name)
		}
	}
	for _, s := range r.services {
		if r.dataProblem(s) != "" || r.isDown(s) || s.isBroken && s.replicas > 0 && !s.isRemoved || s.hasDump && !s.shouldRun() {
			r.harm()
		}
	}
	if isEmptied := len(r.services) > 0 && !slices.ContainsFunc(r.services, func(s *service) bool { return !s.isRemoved }); isEmptied {
		r.harm()
	}
	if r.hasDamage {
		r.harm()
	}
	r.log("tasks: " + r.describeTasks())
}

// isCovered reports whether the configuration backs up a service's data.
func (r *Run) isCovered(s *service) bool { return r.backsUpData && !s.isExcluded }

func (r *Run) isDown(s *service) bool { return s.shouldRun() && len(r.tasksOf(s)) == 0 }

// dataProblem describes what is wrong with the data that a service's tasks see, or returns "".
func (r *Run) dataProblem(s *service) string {
	for _, t := range r.tasksOf(s) {
		lacking, returned := without(s.acknowledged, t.Files), intersection(s.discarded, t.Files)
		if len(lacking) == 0 && !s.wasReported {
			lacking = without(s.diverged, t.Files)
		}
		switch {
		case len(lacking) > 0:
			return fmt.Sprintf("%s on %s lacks %d acknowledged writes, the first being %s", s.name, t.Host, len(lacking), lacking[0])
		case len(returned) > 0:
			return fmt.Sprintf("%s on %s has %s again, which a restore had undone", s.name, t.Host, returned[0])
		}
	}
	return ""
}

// acceptCurrentData makes the writes that all tasks of a service see its acknowledged ones.
func (r *Run) acceptCurrentData(s *service) {
	for i, t := range r.tasksOf(s) {
		if i == 0 {
			s.acknowledged = t.writes()
		}
		s.acknowledged, s.discarded = intersection(s.acknowledged, t.Files), without(s.discarded, t.Files)
		s.diverged, s.wasReported, s.reportedTaskIDs, s.cause = nil, false, nil, ""
	}
	s.backedUp = intersection(s.backedUp, s.acknowledged)
}

// copies returns the paths of the writes on each host that is up.
func (r *Run) copies() map[string][]string {
	all := map[string][]string{}
	for _, h := range r.hosts {
		if !h.isOff {
			all[h.name] = lists.Filter(r.backend.Files(h.name), isWrite)
		}
	}
	return all
}

// storedWrites returns the writes that are on any disk, under any name, except for those of some hosts.
func (r *Run) storedWrites(except ...string) (names []string) {
	for hostName, files := range r.copies() {
		if !slices.Contains(except, hostName) {
			names = append(names, lists.Map(files, path.Base)...)
		}
	}
	return lists.SortedUnique(names)
}

// forgetLostCopies drops the diverged writes whose copy is gone, since nothing can report them any more.
func (r *Run) forgetLostCopies() {
	for _, s := range r.services {
		s.diverged = intersection(s.diverged, r.storedWrites())
	}
}

// giveUpDeletedWrites drops the acknowledged writes that are on no disk, and that no recovery brings.
func (r *Run) giveUpDeletedWrites(s *service) {
	s.acknowledged = intersection(s.acknowledged, slices.Concat(r.storedWrites(), s.recoverable()))
}

// giveUpWritesOn drops the acknowledged writes that only one host has, after the user was told that they stay there.
func (r *Run) giveUpWritesOn(s *service, hostName string) {
	s.acknowledged = intersection(s.acknowledged, slices.Concat(r.storedWrites(hostName), s.backedUp))
	s.wasReported = true
}

// awaitsRestore reports whether a later command may continue an approved restore of a service's data.
func (r *Run) awaitsRestore(s *service) bool {
	return slices.ContainsFunc(r.unfinished, func(p *document.Plan) bool {
		return replacesData(p, s) && !slices.Contains(r.lackingOnlyBackup, p)
	})
}
