package simulator

import (
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// ObjectStore is a Backend whose stored objects can be damaged. Other backends have no damage events.
type ObjectStore interface {
	// Objects lists the keys of the objects in all repositories, oldest first. A space and the name of a source follow
	// the key of a pack of restic.
	Objects() []string
	// Damage changes one byte of an object.
	Damage(key string)
	// DamageWrites changes one byte of each object that is stored from now on, if its key contains a text.
	DamageWrites(partOfKey string)
}

// damageEvents are failures of the storage. Nobody tells requeen of a damaged object.
var damageEvents = []event{
	{usage: "damage-wal SERVICE", weight: 1, isHarmful: true, run: (*Run).damageWAL,
		requires: func(r *Run, a arguments) bool {
			return !a.service.hasDamagedWAL && r.newestObject(walArchives(a.service)) != ""
		}},
	{usage: "damage-backup SERVICE", weight: 1, isHarmful: true, requires: canDamageBackup, run: (*Run).damageBackup},
	{usage: "damage-object TEXT", isHarmful: true, requires: hasObjectStore, run: func(r *Run, a arguments) {
		r.damage(strings.Join(a.words, " "))
	}},
	{usage: "damage-writes NAME", isHarmful: true, requires: hasObjectStore, run: func(r *Run, a arguments) {
		r.hasDamage = true
		r.backend.(ObjectStore).DamageWrites(a.words[0])
	}},
	{usage: "fail-backup", weight: 1, isInstant: true, requires: hasObjectStore, run: func(r *Run, _ arguments) {
		r.fault = failedBackup
	}},
}

// failedBackup keeps a command from storing any backup but an undo, and from nothing else.
var failedBackup = Fault{Nth: 1, Pattern: "storage write */manifest.json", Except: "of an undo", Lasts: true}

func hasObjectStore(r *Run, _ arguments) bool {
	_, isStore := r.backend.(ObjectStore)
	return isStore
}

func walArchives(s *service) *regexp.Regexp {
	return regexp.MustCompile(`\.wal/` + s.name + `/.*\.tar\.zst`)
}

func dataObjects(s *service) *regexp.Regexp {
	kind, _, _ := strings.Cut(s.source(), ".")
	return regexp.MustCompile(`(` + backupID.String() + `/| )` + kind + `-[^ ]*` + s.name)
}

// newestObject returns the key of the last stored object that matches a pattern, or "".
func (r *Run) newestObject(pattern *regexp.Regexp) string {
	if store, isStore := r.backend.(ObjectStore); isStore {
		keys := store.Objects()
		slices.Reverse(keys)
		return lists.Find(keys, pattern.MatchString)
	}
	return ""
}

// damage may justify an alarm at any later time, since requeen finds it only when it reads the object.
func (r *Run) damage(key string) {
	r.log("damaged: " + key)
	r.hasDamage, r.unreadDamage = true, r.unreadDamage+1
	r.backend.(ObjectStore).Damage(key)
}

// findsDamage reports whether an apply is the first to fail on a damaged object, which no plan could predict.
func (r *Run) findsDamage(result Result) bool {
	isFirst := r.unreadDamage > 0 && result.Status != 0 && strings.Contains(result.output(), "damaged")
	if isFirst {
		r.unreadDamage--
	}
	return isFirst
}

// damageWAL damages the newest batch of a database, which cuts off all WAL up to the next backup.
func (r *Run) damageWAL(a arguments) {
	s, key := a.service, r.newestObject(walArchives(a.service))
	r.damage(key)
	s.hasDamagedWAL, s.goodBackupsInARow = true, 0
	s.walRuns = slices.DeleteFunc(s.walRuns, func(run walRun) bool { return run.lastBatch == key })
}

// canDamageBackup requires an earlier copy, which shares no damaged pack with the newest one.
func canDamageBackup(r *Run, a arguments) bool {
	s := a.service
	hasEarlierCopy := len(intersection(s.formerlyBackedUp, s.backedUp)) > 0 && len(without(s.backedUp, s.formerlyBackedUp)) > 0
	return hasEarlierCopy && r.newestObject(dataObjects(s)) != "" && !r.hasDamage && len(r.harms) == 0
}

// damageBackup damages the newest copy of a service's data. The copy before it leads through the same WAL, and has the
// same restores in force, only if nothing has happened between the two.
func (r *Run) damageBackup(a arguments) {
	s := a.service
	r.damage(r.newestObject(dataObjects(s)))
	s.backedUp = intersection(s.formerlyBackedUp, s.backedUp)
	for _, contents := range r.backupContents {
		if len(without(contents[s], s.backedUp)) > 0 {
			contents[s] = nil // it may be the damaged one
		}
	}
	if s.goodBackupsInARow < 2 {
		s.walRuns, s.discarded, s.hasDamagedWAL = nil, nil, s.storesWAL
	}
}
