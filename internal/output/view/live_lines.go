package view

import (
	"fmt"
	"io"
	"strings"
	"sync"
)

const (
	eraseToEndOfScreen = "\r\x1b[J"
	cursorUp           = "\x1b[A"
)

// LiveLines manages the lines at the end of a terminal's output that are redrawn in place. All screens of a terminal
// share one value, so that the lines are erased before any of them writes. It is safe for concurrent use.
type LiveLines struct {
	mu      sync.Mutex
	shownOn io.Writer // nil if no lines are shown
}

// draw replaces the lines, none of which may wrap. It returns the cursor to their start, so that an echo such as "^C"
// can't move it to another row.
func (l *LiveLines) draw(out io.Writer, lines []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Fprint(out, eraseToEndOfScreen+strings.Join(lines, "\n")+"\r"+strings.Repeat(cursorUp, len(lines)-1))
	l.shownOn = out
}

// suspend erases the lines, and keeps them from being drawn until resume is called. l may be nil.
func (l *LiveLines) suspend() (resume func()) {
	if l == nil {
		return func() {}
	}
	l.mu.Lock()
	if l.shownOn != nil {
		fmt.Fprint(l.shownOn, eraseToEndOfScreen)
		l.shownOn = nil
	}
	return l.mu.Unlock
}

// erase removes the lines, if any are shown.
func (l *LiveLines) erase() { l.suspend()() }
