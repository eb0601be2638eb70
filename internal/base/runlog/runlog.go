package runlog

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/requeen/requeen/internal/base/diag"
)

// open is the log of this process, nil where there is none.
var open atomic.Pointer[log]

type log struct {
	mu     sync.Mutex
	w      io.Writer
	failed func(error) // nil once it was called
}

// To has every later call written to w. The first error of w is told to failed, and ends the log.
// What it gives ends it, too.
func To(w io.Writer, failed func(error)) (end func()) {
	l := &log{w: w, failed: failed}
	open.Store(l)
	return func() { open.CompareAndSwap(l, nil) }
}

// On tells whether somebody wants a log.
func On() bool { return open.Load() != nil }

// Call is one call under way. Its methods take nil, which is a call that nobody wants to know of.
type Call struct {
	log   *log
	what  string
	began time.Time
	slow  *time.Timer
	ended atomic.Bool
}

// slow is after what time a call that has not ended gets a line of its own.
const slow = 10 * time.Second

// Begin notes that a call begins: "host", "m1", "probe.sh".
func Begin(door, name, what string) *Call {
	l := open.Load()
	if l == nil {
		return nil
	}
	c := &Call{log: l, what: door + " " + name + ": " + what, began: time.Now()}
	c.slow = time.AfterFunc(slow, func() { c.write("not ended yet") })
	return c
}

// End writes how a call ended.
func (c *Call) End(err error) {
	if c == nil {
		return
	}
	if err == nil {
		c.Ended("ok")
		return
	}
	c.Ended("error: " + err.Error())
}

// Ended writes how a call ended, of which more is known than an error.
func (c *Call) Ended(how string) {
	if c == nil || c.ended.Swap(true) {
		return
	}
	c.slow.Stop()
	c.write(how)
}

func (c *Call) write(how string) {
	line := fmt.Sprintf("%s %8.3fs %s: %s\n", c.began.UTC().Format("2006-01-02T15:04:05.000Z"), time.Since(c.began).Seconds(), clean(c.what), clean(how))
	c.log.mu.Lock()
	defer c.log.mu.Unlock()
	if c.log.failed == nil {
		return
	}
	if _, err := io.WriteString(c.log.w, line); err != nil {
		c.log.failed(err)
		c.log.failed = nil
	}
}

// longest is how much of a line's text is written.
const longest = 400

var (
	credentials = regexp.MustCompile(`(://)[^\s"']*@`)
	parameters  = regexp.MustCompile(`([a-zA-Z][a-zA-Z0-9+.-]*://[^\s"'?]*)\?[^\s"']*`)
)

// clean gives the first line of a text, without what nobody may read: keys and tokens, and of URLs the
// credentials and the parameters, which sign requests.
func clean(text string) string {
	text, _, _ = strings.Cut(strings.TrimSpace(diag.Hide(text)), "\n")
	text = parameters.ReplaceAllString(credentials.ReplaceAllString(text, "$1"), "$1?…")
	text = strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, text)
	if len(text) > longest {
		text = strings.ToValidUTF8(text[:longest], "") + "…"
	}
	return strings.TrimSpace(text)
}
