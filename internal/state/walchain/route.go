package walchain

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// Route is the stored WAL that leads from a base backup into one stream, as far as none is missing or damaged.
type Route struct {
	Base Base
	// Window is empty while the stream does not reach beyond the base backup.
	Window
	// Legs has one entry for each timeline that needs segments of its own, and ends with the route's stream.
	Legs []Leg
}

// Leg is the part of a route that lies in one stream: the segments from Start to End, which Batches hold.
type Leg struct {
	Stream     Stream
	Start, End state.LSN
	Batches    []state.WALBatch
}

func (r Route) lastLeg() Leg { return r.Legs[len(r.Legs)-1] }

// Stream returns the stream in which the route ends.
func (r Route) Stream() Stream { return r.lastLeg().Stream }

// End returns the position after the route's last segment.
func (r Route) End() state.LSN { return r.lastLeg().End }

// IsRestoredAfter reports whether the route begins before a time, and ends on a timeline that has begun after it.
func (r Route) IsRestoredAfter(at time.Time) bool {
	return r.Base.EndedAt.Before(at) && r.Stream().Timeline > r.Base.Timeline && r.Stream().ServerStartedAt.After(at)
}

// LastTimeBefore returns the last time that the route reaches without one of its batches, or the zero time.
func (r Route) LastTimeBefore(leg Leg, b state.WALBatch) (last time.Time) {
	for _, earlier := range r.Legs {
		batches, isLeg := earlier.Batches, earlier.Stream == leg.Stream
		if isLeg {
			batches = batches[:slices.Index(batches, b)]
		} else {
			batches = batches[:len(batches)-1] // The last one may go on after the fork.
		}
		from := r.Base.EndedAt
		if earlier.Stream == r.Stream() {
			from = r.From
		}
		if until := state.LastWALTime(batches); !until.Before(from) {
			last = until
		}
		if isLeg {
			break
		}
	}
	return last
}

// RouteTo returns the route from a base backup to a time, or to the latest time that it can reach if target is zero.
// The route ends with the first batch that covers the target.
func (a Archive) RouteTo(base Base, target time.Time) (_ Route, exists bool) {
	var best Route
	for _, r := range a.RoutesFrom(base) {
		fits := !r.isEmpty() && (target.IsZero() || r.Contains(target))
		if fits && (!exists || r.To.After(best.To)) {
			best, exists = r, true
		}
	}
	if !exists {
		return Route{}, false
	}
	last := &best.Legs[len(best.Legs)-1]
	needed := len(last.Batches)
	if target.IsZero() {
		for last.Batches[needed-1].Until.IsZero() {
			needed--
		}
	} else {
		needed = 1 + slices.IndexFunc(last.Batches, func(b state.WALBatch) bool { return !b.Until.Before(target) })
	}
	last.Batches = last.Batches[:needed]
	last.End, best.To = last.Batches[needed-1].End, last.Batches[needed-1].Until
	return best, true
}

// LacksWALAfter reports whether a stream has WAL from before and after a base backup's end, but not the WAL in between.
func (a Archive) LacksWALAfter(base Base) bool {
	return len(a.RoutesFrom(base)) == 0 && slices.ContainsFunc(a.Streams, func(s Stream) bool {
		surroundsEnd := len(s.Batches) > 0 && s.Batches[0].Start <= base.End && base.End < s.End()
		return surroundsEnd && s.Timeline == base.Timeline && base.mayContinueIn(s)
	})
}

func (a Archive) allRoutes() (routes []Route) {
	for _, base := range a.Bases {
		routes = append(routes, a.RoutesFrom(base)...)
	}
	return routes
}

// RoutesFrom returns the route from a base backup into each stream that it leads to.
func (a Archive) RoutesFrom(base Base) (routes []Route) {
	for _, stream := range a.Streams {
		if r, exists := a.route(base, stream); exists {
			routes = append(routes, r)
		}
	}
	return routes
}

func (a Archive) route(base Base, stream Stream) (_ Route, exists bool) {
	if !base.mayContinueIn(stream) {
		return Route{}, false
	}
	r, position := Route{Base: base, Window: Window{From: base.EndedAt}}, base.End
	if stream.Timeline != base.Timeline {
		first := slices.IndexFunc(stream.History, func(f state.WALFork) bool { return f.Timeline == base.Timeline })
		if first < 0 || stream.History[first].At < base.End {
			return Route{}, false
		}
		for i := first; i < len(stream.History); i++ {
			// The first segment of a timeline repeats its parent's WAL up to the fork.
			fork := stream.SegmentStart(stream.History[i].At)
			if fork <= position {
				continue
			}
			leg, isStored := a.ancestorLeg(base, stream, i, position, fork)
			if !isStored {
				return Route{}, false
			}
			r.Legs, position = append(r.Legs, leg), fork
		}
		// The start is rounded down, and that second itself still belongs to the former timeline.
		if started := stream.ServerStartedAt.Add(time.Second); started.After(r.From) {
			r.From = started
		}
	}
	leg := legFrom(stream, position)
	r.Legs, r.To = append(r.Legs, leg), state.LastWALTime(leg.Batches)
	return r, len(leg.Batches) > 0 || position > stream.End()
}

// mayContinueIn reports whether a stream may be that of the server which a base backup has copied. A server on other
// machines may be a trial recovery. One that has started later on the same timeline may run on an older copy.
func (b Base) mayContinueIn(s Stream) bool {
	isSameInstance := b.Mark == "" || b.Mark == s.Mark
	isSameMachine := b.Machine == "" || slices.Contains(s.Machines, b.Machine)
	hasStartedLater := s.Timeline == b.Timeline && s.ServerStartedAt.After(b.EndedAt)
	return isSameInstance && isSameMachine && !hasStartedLater && !b.precedesForkOf(s)
}

// ancestorLeg finds the segments from start to end on the timeline that has the given index in a stream's history.
func (a Archive) ancestorLeg(base Base, of Stream, index int, start, end state.LSN) (_ Leg, isStored bool) {
	for _, s := range slices.Backward(a.Streams) {
		isAncestor := s.Timeline == of.History[index].Timeline && slices.Equal(s.History, of.History[:index])
		if !isAncestor || s.Repository != of.Repository || !base.mayContinueIn(s) {
			continue
		}
		if leg := legFrom(s, start); leg.End >= end {
			last := slices.IndexFunc(leg.Batches, func(b state.WALBatch) bool { return b.End >= end })
			leg.End, leg.Batches = end, leg.Batches[:last+1]
			return leg, true
		}
	}
	return Leg{}, false
}

// legFrom returns the batches of a stream that follow a position without a missing or damaged segment. Two runs at the
// same time may have stored batches that overlap.
func legFrom(s Stream, start state.LSN) Leg {
	leg := Leg{Stream: s, Start: start, End: start}
	first := 0
	for i := range s.Batches {
		b := &s.Batches[i]
		isUsable := !b.IsDamaged || b.End == start // A replay reads no batch that ends where it begins.
		if !isUsable || b.Start > leg.End || b.End < leg.End {
			continue
		}
		if leg.End = b.End; len(leg.Batches) == 0 {
			first = i
		}
		if hasSkippedNone := i == first+len(leg.Batches); hasSkippedNone {
			leg.Batches = s.Batches[first : i+1 : i+1] // Each base backup has a leg, so they share the stream's batches.
		} else {
			leg.Batches = append(leg.Batches, *b)
		}
	}
	return leg
}
