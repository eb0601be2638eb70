package walchain

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Retention says what one repository needs so that a database can be restored to every time since a cutoff.
type Retention struct {
	// Backups are the IDs of the base backups without which some of those times would be lost. Later backups only
	// shorten the replay.
	Backups []string
	// Expired lists the WAL that none of those times needs.
	Expired []Expired
}

// Expired is the beginning of a stream that may be deleted: all batches that end at or before a position.
type Expired struct {
	Stream string    `json:"stream"` // the stream's ID
	End    state.LSN `json:"end"`    // the position
	Until  time.Time `json:"until"`  // the time of the last of those batches
}

// Retain applies a cutoff to the archive of one repository. The latest time that can be restored always stays, however
// long ago the server has stopped.
func (a Archive) Retain(cutoff time.Time) (r Retention) {
	if windows := a.Windows(); len(windows) > 0 && windows[len(windows)-1].To.Before(cutoff) {
		cutoff = windows[len(windows)-1].To
	}
	routes := lists.Filter(a.allRoutes(), func(r Route) bool { return !r.To.Before(cutoff) })
	needed := lists.Filter(routes, func(older Route) bool {
		return !slices.ContainsFunc(routes, func(newer Route) bool {
			return newer.Base.EndedAt.After(older.Base.EndedAt) && newer.canReplace(older, cutoff)
		})
	})
	for _, route := range needed {
		hasOlderBase := slices.ContainsFunc(needed, func(older Route) bool {
			return older.Base.EndedAt.Before(route.Base.EndedAt) && older.canReplace(route, route.From)
		})
		if !hasOlderBase {
			r.Backups = lists.AppendIfAbsent(r.Backups, route.Base.Backup)
		}
	}
	for _, s := range a.Streams {
		if expired := a.expiredPart(s, needed, cutoff); expired.End > 0 {
			r.Expired = append(r.Expired, expired)
		}
	}
	return r
}

// canReplace reports whether a route covers all of another one's times since the given one.
func (r Route) canReplace(other Route, since time.Time) bool {
	beginsInTime := !r.From.After(since) || !r.From.After(other.From)
	return r.Base.IsTrusted && r.Stream() == other.Stream() && beginsInTime && !r.To.Before(other.To)
}

// expiredPart returns the batches at the beginning of a stream that are older than the cutoff, and on no needed route.
func (a Archive) expiredPart(s Stream, needed []Route, cutoff time.Time) Expired {
	neededFrom := ^state.LSN(0)
	if s == *a.Newest() { // The next run continues from the last batch.
		neededFrom = s.End()
	}
	for _, route := range needed {
		for _, leg := range route.Legs {
			if leg.Stream == s {
				neededFrom = min(neededFrom, leg.Start)
			}
		}
	}
	expired := Expired{Stream: s.ID}
	for _, b := range s.Batches {
		if b.End >= neededFrom || !b.Until.Before(cutoff) {
			break
		}
		if !b.Until.IsZero() {
			expired.End, expired.Until = b.End, b.Until
		}
	}
	return expired
}
