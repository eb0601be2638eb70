package simulator

import (
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

var backupID = regexp.MustCompile(`\d{8}T\d{6}Z-[0-9a-f]{6}`)

// knownBackup is a backup that configure or a successful backup event has made.
type knownBackup struct {
	id string
	// holds are writes that it must have. It has none with a higher number than lastWrite.
	holds     map[*service][]string
	lastWrite int
}

// rememberBackup adds the backup that has just been made to those that scripts can restore.
func (r *Run) rememberBackup(id string) {
	b := knownBackup{id: id, holds: map[*service][]string{}, lastWrite: r.lastNumber}
	for _, s := range r.services {
		b.holds[s] = s.backedUp
	}
	r.backups = append(r.backups, b)
}

// backupNamed returns a known backup. Any other one has at least the writes of the first, unless they were given up.
func (r *Run) backupNamed(id string) knownBackup {
	if b := lists.Find(r.backups, func(b knownBackup) bool { return b.id == id }); b.id != "" {
		return b
	}
	return knownBackup{id: id, holds: r.backups[0].holds, lastWrite: r.numberAtLastCommand}
}

func (r *Run) inFirstBackup(s *service) []string { return r.backups[0].holds[s] }

// chooseBackup returns the value of -restore for latest, first, middle or noted, or "" if there is none.
// middle is the newest known backup that is neither the first nor the newest one.
func (r *Run) chooseBackup(which string) string {
	if which == "latest" {
		return which
	}
	if which == "noted" {
		return r.notedTime
	}
	if which == "middle" && len(r.backups) < 2 {
		return ""
	}
	result := r.query("backup", "list")
	stored := backupID.FindAllString(result.Stdout, -1)
	if which == "first" {
		if id := r.backups[0].id; result.Status != 0 || slices.Contains(stored, id) {
			return id
		}
		return ""
	}
	for _, b := range slices.Backward(r.backups[1:]) {
		if slices.Contains(stored, b.id) && b.id != slices.Max(stored) {
			return b.id
		}
	}
	return ""
}

// query runs a command that only reads, and that is no part of the script's outcomes.
func (r *Run) query(args ...string) Result {
	return r.backend.Requeen(Invocation{Args: args, StateDir: r.stateDir()})
}

// noteBackup runs a command that makes a backup, and records which writes that must hold.
func (r *Run) noteBackup(command func() Result) {
	held := map[*service][]string{}
	for _, s := range r.services {
		if r.isCovered(s) && len(r.tasksOf(s)) > 0 && r.dataProblem(s) == "" {
			held[s] = slices.Clone(s.acknowledged)
		}
		if _, isHeld := held[s]; isHeld && r.hasLostRecords(s) { // latest still means the copy with the records
			held[s] = s.backedUp
		}
	}
	if command().Status == 0 {
		for s, writes := range held {
			s.formerlyBackedUp, s.backedUp, s.isKnown, s.hasNewApproval = s.backedUp, writes, true, false
			s.goodBackupsInARow, s.hasDamagedWAL = s.goodBackupsInARow+1, false
		}
	}
}

// backUp is what a schedule runs.
func (r *Run) backUp() {
	r.noteBackup(func() Result { return r.requeen(r.takeFault(), "backup", "run", r.backupBlock()) })
	r.expectNoAlarm(r.last, r.last.Stderr, nil)
	if r.last.Status == 0 {
		if ids := backupID.FindAllString(r.last.Stdout, -1); len(ids) > 0 {
			r.rememberBackup(slices.Max(ids))
		}
		return
	}
	_, verdict, _ := strings.Cut(r.last.Stdout, "\nApplications: ")
	r.noteReported(verdict)
	for _, s := range r.services {
		if (r.dataProblem(s) != "" || s.wasLeftOut && r.isDown(s)) && mentions(verdict, s.name) {
			r.checkLatestHas(s, s.backedUp)
		}
	}
}

// checkLatestHas checks that a bad copy of a service's data has not replaced the last good one as the latest.
func (r *Run) checkLatestHas(s *service, files []string) {
	if len(files) == 0 || s.hasOnlyDump { // whose rows are no files
		return
	}
	listing := r.query("backup", "files", "latest", s.source())
	isMissing := func(file string) bool { return !strings.Contains(listing.Stdout, file) }
	if missing := lists.Find(files, isMissing); listing.Status == 0 && missing != "" {
		r.log(listing.output())
		r.report(FalseSuccess, s, "latest", "the latest copy of "+s.source()+" lacks "+missing+", which a good backup has")
	}
}
