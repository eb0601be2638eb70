package store

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"
)

// maxListingAge is how long a listing answers requests. No other run takes a lock over in less time.
const maxListingAge = time.Minute

type eventKind int

const (
	listedObjects eventKind = iota
	listedNames
	written
	removed
	forgotten // anything below the prefix may have changed
)

// event is a listing or a change.
type event struct {
	kind   eventKind
	prefix string    // the key, for a write or a removal
	at     time.Time // by the wall clock, which advances while the machine sleeps

	objects []Object // sorted by key
	names   []string
	object  Object        // describes a written object until a listing does
	pending chan struct{} // closed when a listing's request has ended, and nil from then on
}

func (e *event) isRecent() bool { return time.Since(e.at).Abs() < maxListingAge }

func (e *event) isBelow(prefix string) bool { return strings.HasPrefix(e.prefix, prefix) }

func (e *event) covers(key string) bool {
	if e.kind == written || e.kind == removed {
		return e.prefix == key
	}
	return strings.HasPrefix(key, e.prefix)
}

// history holds the listings and changes of a storage in order. A listing has the position at which its request began,
// and a change the one at which it ended. So each change that a listing may lack comes after that listing.
type history struct {
	mu     sync.Mutex
	events []*event
}

func (h *history) add(e *event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.addLocked(e)
}

func (h *history) addLocked(e *event) {
	e.at = time.Now().Round(0)
	h.events = append(h.events, e)
	if e.kind == forgotten {
		h.dropSupersededBy(e)
	}
}

// dropSupersededBy removes the earlier events that no answer depends on any more.
func (h *history) dropSupersededBy(e *event) {
	isEarlier := slices.Contains(h.events, e)
	h.events = slices.DeleteFunc(h.events, func(old *event) bool {
		isEarlier = isEarlier && old != e
		if e.kind == listedNames {
			return isEarlier && old.kind == listedNames && old.prefix == e.prefix
		}
		return isEarlier && old.isBelow(e.prefix)
	})
}

// answerOrBegin returns the answer to a listing, if mayAnswer is set and the answer is known or on its way. Otherwise it
// returns nil, and the caller must make the request and call finish.
func (h *history) answerOrBegin(ctx context.Context, request *event, mayAnswer, hasEmptyDirectories bool) *event {
	h.mu.Lock()
	defer h.mu.Unlock()
	for mayAnswer && ctx.Err() == nil {
		base := h.newestAnswerTo(request, hasEmptyDirectories)
		if base < 0 {
			break
		}
		pending := h.events[base].pending
		if pending == nil {
			if answer := h.replay(request, base); answer != nil {
				return answer
			}
			break
		}
		h.mu.Unlock()
		select {
		case <-pending:
		case <-ctx.Done():
		}
		h.mu.Lock()
	}
	request.pending = make(chan struct{})
	h.addLocked(request)
	return nil
}

// finish records the result of a request that answerOrBegin has begun.
func (h *history) finish(request *event, objects []Object, names []string, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	close(request.pending)
	request.objects, request.names, request.pending = objects, names, nil
	if err != nil { // An earlier listing must not answer in its place.
		request.kind, request.objects, request.names = forgotten, nil, nil
	}
	h.dropSupersededBy(request)
}

// newestAnswerTo returns the position of the newest recent listing that includes what a request asks for, or -1.
func (h *history) newestAnswerTo(request *event, hasEmptyDirectories bool) int {
	objectsSuffice := request.kind == listedObjects || !hasEmptyDirectories
	for i, e := range slices.Backward(h.events) {
		isSame := e.kind == request.kind && e.prefix == request.prefix
		includes := isSame || objectsSuffice && e.kind == listedObjects && e.covers(request.prefix)
		switch {
		case includes && e.isRecent():
			return i
		case includes, e.kind == forgotten && e.covers(request.prefix):
			return -1
		}
	}
	return -1
}

// replay returns the answer to a request from the listing at a position and the later events, or nil if these leave it
// open.
func (h *history) replay(request *event, position int) *event {
	prefix, base, later := request.prefix, h.events[position], h.events[position+1:]
	answer := &event{objects: slices.Clone(objectsBelow(base.objects, prefix)), names: slices.Clone(base.names)}
	for _, e := range later {
		switch {
		case !e.isBelow(prefix) || e.pending != nil || e.kind == listedNames:
		case e.kind == forgotten:
			return nil
		case base.kind == listedObjects:
			answer.objects = applyToObjects(answer.objects, e)
		case e.kind == written || len(e.objects) > 0:
			answer.names = append(answer.names, firstName(e.prefix, prefix))
		case e.kind == removed && !strings.Contains(e.prefix[len(prefix):], "/"):
			answer.names = slices.DeleteFunc(answer.names, func(name string) bool { return prefix+name == e.prefix })
		case !h.hasObjectsBelow(prefix + firstName(e.prefix, prefix) + "/"): // A directory vanishes with its last object.
			return nil
		}
	}
	if request.kind == listedNames {
		for _, o := range answer.objects {
			answer.names = append(answer.names, firstName(o.Key, prefix))
		}
		slices.Sort(answer.names)
		answer.names = slices.Compact(answer.names)
	}
	return answer
}

// hasObjectsBelow reports whether a prefix is known to have objects.
func (h *history) hasObjectsBelow(prefix string) bool {
	request := &event{kind: listedObjects, prefix: prefix}
	base := h.newestAnswerTo(request, false)
	if base < 0 || h.events[base].pending != nil {
		return false
	}
	answer := h.replay(request, base)
	return answer != nil && len(answer.objects) > 0
}

func firstName(key, prefix string) string {
	name, _, _ := strings.Cut(key[len(prefix):], "/")
	return name
}

func applyToObjects(objects []Object, e *event) []Object {
	if e.kind == listedObjects {
		from, to := rangeBelow(objects, e.prefix)
		return slices.Replace(objects, from, to, e.objects...)
	}
	at, exists := searchKey(objects, e.prefix)
	if exists {
		objects = slices.Delete(objects, at, at+1)
	}
	if e.kind == written {
		objects = slices.Insert(objects, at, e.object)
	}
	return objects
}

func searchKey(objects []Object, key string) (at int, exists bool) {
	return slices.BinarySearchFunc(objects, key, func(o Object, key string) int { return strings.Compare(o.Key, key) })
}

func rangeBelow(objects []Object, prefix string) (from, to int) {
	from, _ = searchKey(objects, prefix)
	for to = from; to < len(objects) && strings.HasPrefix(objects[to].Key, prefix); {
		to++
	}
	return from, to
}

func objectsBelow(objects []Object, prefix string) []Object {
	from, to := rangeBelow(objects, prefix)
	return objects[from:to]
}

// listedObject is the newest that a view knows about a key. The zero value means that it knows nothing.
type listedObject struct {
	Object             // zero unless the object exists
	isAbsent, isRecent bool
}

func (o listedObject) exists() bool { return o.Key != "" }

func (h *history) find(key string) listedObject {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range slices.Backward(h.events) {
		switch {
		case !e.covers(key) || e.pending != nil || e.kind == listedNames:
			continue
		case e.kind == forgotten:
			return listedObject{}
		case e.kind == written:
			return listedObject{Object: e.object, isRecent: e.isRecent()}
		}
		if at, exists := searchKey(e.objects, key); exists {
			return listedObject{Object: e.objects[at], isRecent: e.isRecent()}
		}
		return listedObject{isAbsent: true}
	}
	return listedObject{}
}
