// Package walchain works out to which times a PostgreSQL database can be restored, from its base backups and its stored
// WAL. It does no I/O.
//
// A Route leads from one base backup to the end of one stream, through the streams of the timelines in between. The
// times that routes cover are the Windows. Retention says which routes have to stay.
package walchain

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Archive is what the repositories hold of one database.
type Archive struct {
	Database string
	// Streams has one entry for each repository that holds a stream.
	Streams []Stream
	Bases   []Base
	// Unlisted names the repositories whose WAL is unknown.
	Unlisted []string
}

// Stream is a stream in one repository.
type Stream struct {
	*state.WALStream
	Repository string
}

// Base is the online copy of a database in a backup.
type Base struct {
	state.WALBase
	Backup string
	// Mark and Machine are "" if the backup does not record them.
	Mark, Machine string
	// IsTrusted reports that nothing is known against the copy.
	IsTrusted bool
	// RecordedAt is when the host has recorded the backup, or zero.
	RecordedAt time.Time
	// takenAt is the time of the backup, in an Archive's Bases.
	takenAt time.Time
}

// Of returns what some repositories hold of a database.
func Of(database string, repositories ...state.Repository) Archive {
	a := Archive{Database: database}
	for _, r := range repositories {
		if r.Looked != state.Present || r.WALProblem != nil {
			a.Unlisted = append(a.Unlisted, r.Name)
		}
		for i := range r.WAL {
			if r.WAL[i].Database == database {
				a.Streams = append(a.Streams, Stream{&r.WAL[i], r.Name})
			}
		}
		for i := range r.Backups {
			a.addBases(&r.Backups[i])
		}
	}
	a.useIntactCopies()
	slices.SortStableFunc(a.Bases, func(x, y Base) int { return x.EndedAt.Compare(y.EndedAt) })
	return a
}

func (a *Archive) addBases(b *state.Backup) {
	if b.Problem != nil {
		return
	}
	for i := range b.Data {
		held := &b.Data[i]
		if len(held.Databases) == 0 {
			continue
		}
		base, isBase := BaseIn(b.ID, *held, a.Database)
		if !isBase || held.IsLeftBehind || b.IsDamaged(held.ID()) {
			continue
		}
		base.IsTrusted, base.takenAt = b.Grade(held.ID()).IsTrusted(), b.TakenAt
		if !slices.Contains(a.Bases, base) {
			a.Bases = append(a.Bases, base)
		}
	}
}

// BaseIn returns the copy of a database in a backup's source, if WAL can be replayed on that copy.
func BaseIn(backup string, held state.BackupData, database string) (_ Base, isBase bool) {
	for _, db := range held.Databases {
		if db.Name == database && !db.WAL.IsZero() && !held.Missing {
			base := Base{WALBase: *db.WAL, Backup: backup, Mark: held.InstanceMark(db.Directory), Machine: held.Machine}
			if held.Run != nil {
				base.RecordedAt = held.Run.At
			}
			return base, true
		}
	}
	return Base{}, false
}

// Newest returns the stream that was stored last, or nil if there is none.
func (a Archive) Newest() (newest *Stream) {
	for i, s := range a.Streams {
		if newest == nil || s.Until().After(newest.Until()) {
			newest = &a.Streams[i]
		}
	}
	return newest
}

// StoredUntil returns the time up to which the newest stream is stored, or the zero time.
func (a Archive) StoredUntil() time.Time {
	if newest := a.Newest(); newest != nil {
		return newest.Until()
	}
	return time.Time{}
}

// Follows reports whether the stream's server was started after a restore was planned. The server that the restore
// replaces may store more WAL meanwhile, but does so in its own stream.
func (s Stream) Follows(n *state.RestoreNote) bool {
	return !s.ServerStartedAt.Before(n.At.Truncate(time.Second))
}

// StoredSinceRestore returns the time up to which the WAL after a restore is stored, or the zero time if none is.
func (a Archive) StoredSinceRestore(n *state.RestoreNote) time.Time {
	a.Streams = lists.Filter(a.Streams, func(s Stream) bool { return s.Follows(n) })
	return a.StoredUntil()
}

// HasGap reports whether WAL is stored that no base backup leads to, so that the newest commits can't be restored.
func (a Archive) HasGap() bool {
	newest := a.Newest()
	if newest == nil {
		return false
	}
	return !slices.ContainsFunc(a.allRoutes(), func(r Route) bool {
		return r.Stream().ID == newest.ID && r.End() >= newest.End()
	})
}

// IsContinuedBy reports whether a running server still has the WAL that follows the newest stream. Its slot may be
// ahead of that stream, because a run may have stored more since the repository was listed.
func (a Archive) IsContinuedBy(server *state.WALServer) bool {
	newest := a.Newest()
	if newest == nil || server == nil || server.Problem != nil || server.KeptFrom == 0 {
		return false
	}
	return newest.Mark == server.Mark && newest.Timeline == server.Timeline
}

// StoredUpTo returns the archive as it would be if the server's WAL were stored at the given time. The server must
// continue the newest stream.
func (a Archive) StoredUpTo(now time.Time) Archive {
	newest := a.Newest()
	extended := *newest.WALStream
	rest := state.WALBatch{Start: newest.End(), End: ^state.LSN(0), Until: now}
	extended.Batches = append(slices.Clone(extended.Batches), rest)
	a.Streams = append(slices.Clone(a.Streams), Stream{&extended, newest.Repository})
	return a
}

// maxEndSpread is how far apart the WAL of several databases may end if one run has stored it.
const maxEndSpread = time.Minute

// CommonEnd returns the time to which several databases can be restored together, given where the WAL of each ends. It
// returns the zero time if an end is unknown, or if one database would lose more than the seconds of one run.
func CommonEnd(ends []time.Time) time.Time {
	if len(ends) == 0 {
		return time.Time{}
	}
	first, last := slices.MinFunc(ends, time.Time.Compare), slices.MaxFunc(ends, time.Time.Compare)
	if last.Sub(first) > maxEndSpread {
		return time.Time{}
	}
	return first
}

// Window is a span of time to any second of which a database can be restored.
type Window struct {
	From time.Time `json:"from"` // the earliest time
	To   time.Time `json:"to"`   // the latest time
}

// Contains reports whether a time lies in the window.
func (w Window) Contains(at time.Time) bool { return !at.Before(w.From) && !at.After(w.To) }

func (w Window) isEmpty() bool { return w.To.Before(w.From) }

// Windows returns the times to which the database can be restored, oldest first.
func (a Archive) Windows() []Window { return windowsOf(a.allRoutes()) }

// SelectableWindows returns the windows in whole seconds, so that -restore accepts both ends as they are printed. A
// time selects only among the backups before it.
func (a Archive) SelectableWindows() []Window {
	return windowsOf(lists.Map(a.allRoutes(), func(r Route) Route {
		if !r.From.After(r.Base.takenAt) {
			r.From = r.Base.takenAt.Add(time.Nanosecond)
		}
		r.From, r.To = r.From.Add(time.Second-time.Nanosecond).Truncate(time.Second), r.To.Truncate(time.Second)
		return r
	}))
}

func windowsOf(routes []Route) (windows []Window) {
	slices.SortFunc(routes, func(x, y Route) int { return x.From.Compare(y.From) })
	for _, r := range routes {
		last := len(windows) - 1
		switch {
		case r.isEmpty():
		case last < 0 || r.From.After(windows[last].To):
			windows = append(windows, r.Window)
		case r.To.After(windows[last].To):
			windows[last].To = r.To
		}
	}
	return windows
}
