package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/host/scripts"
	"github.com/requeen/requeen/internal/host/ssh"
)

// ErrPauseLimit marks a pause that the host has ended because its time was over.
var ErrPauseLimit = errors.New("the pause has reached its limit")

const pauseLimitStatus = 124

// WhilePaused calls work while containers, given by their IDs, are paused. An error means that they were not paused
// all the while, or that work was not called. The host ends the pause after limit, and as soon as this process ends.
func (h *Host) WhilePaused(ctx context.Context, machineID string, containers []string, limit time.Duration, work func()) error {
	if len(containers) == 0 {
		work()
		return nil
	}
	// A cancelled command is killed, and this one has to end the pause first.
	session, kill := context.WithCancel(context.WithoutCancel(ctx))
	defer kill()
	input, held := io.Pipe()
	release := func() {
		_ = held.Close()
		time.AfterFunc(30*time.Second, kill)
	}
	defer context.AfterFunc(ctx, release)()
	paused := newWord("requeen-paused")
	args := append([]string{machineID, h.knownSocket(), strconv.Itoa(int(limit.Seconds()))}, containers...)
	s, err := h.Start(session, ssh.Command{Script: scripts.DataPause, Args: args, Stdin: input, Stdout: paused, Root: true})
	if err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- s.Wait() }() // work may be waiting for this session's place
	select {
	case <-paused.heard:
		work()
	case <-s.Ended():
	}
	release()
	err = <-ended
	if exit := new(ssh.ExitError); errors.As(err, &exit) && exit.Status == pauseLimitStatus {
		return ErrPauseLimit
	}
	return errors.Join(h.refused(err), context.Cause(ctx))
}

// Changes are those of a source since its file system was flushed.
type Changes struct {
	// Apart are the mount points below the source.
	Apart []string
	// HasUnreliableTimes reports that only a file's content shows whether it has changed, as on FUSE.
	HasUnreliableTimes bool

	host      *Host
	machineID string
	source    DataSource
	since     string
	before    string // the sum of all files at the flush, where another machine's clock may set their times
}

// Flush flushes a source's file system, and removes the clone that an interrupted run has left.
func (h *Host) Flush(ctx context.Context, machineID string, source DataSource) (*Changes, error) {
	c := &Changes{host: h, machineID: machineID, source: source}
	answer, err := c.run(ctx, "flush")
	since, clock, _ := strings.Cut(answer, " ")
	c.since, c.HasUnreliableTimes = since, clock == "unknown"
	if err == nil && (clock == "server" || clock == "unknown") {
		c.before, err = c.Sum(ctx)
	}
	return c, err
}

// Sum returns a checksum that differs after each further change, and "" where nothing has changed.
func (c *Changes) Sum(ctx context.Context) (string, error) {
	sum, err := c.run(ctx, "sum", c.excluded()...)
	if strings.HasSuffix(sum, " 0") || sum == c.before {
		sum = ""
	}
	return sum, err
}

// Renew makes restic read the changed files again, though a write through mmap may have left their times as they were.
func (c *Changes) Renew(ctx context.Context) error {
	_, err := c.run(ctx, "renew", c.excluded()...)
	return err
}

// CloneMethod is how a file system copies a directory without its data.
type CloneMethod string

// The methods. The time of a reflink copy grows with the number of files.
const (
	NoClone    CloneMethod = ""
	BySnapshot CloneMethod = "snapshot"
	ByReflink  CloneMethod = "reflink"
)

// PrepareClone returns how Clone can work. RemoveClone undoes it.
func (c *Changes) PrepareClone(ctx context.Context) CloneMethod {
	answer, err := c.run(ctx, "prepare")
	if method := CloneMethod(answer); err == nil && (method == BySnapshot || method == ByReflink) {
		return method
	}
	return NoClone
}

// Clone makes a clone of the source, and returns its path.
func (c *Changes) Clone(ctx context.Context) (string, error) { return c.run(ctx, "clone") }

// List writes a file for Comparison.Skip that names the changed files of a clone, and returns its path.
func (c *Changes) List(ctx context.Context, clone string) (string, error) {
	return c.run(ctx, "list", clone)
}

// RemoveClone removes what PrepareClone, Clone and List have made.
func (c *Changes) RemoveClone(ctx context.Context) error {
	_, err := c.run(ctx, "remove")
	return err
}

func (c *Changes) run(ctx context.Context, operation string, args ...string) (answer string, err error) {
	if !path.IsAbs(c.source.Path) {
		return "", fmt.Errorf("host: %q is no absolute path", c.source.Path)
	}
	args = append([]string{c.machineID, operation, c.source.Path, c.since}, args...)
	out, err := c.host.Output(ctx, ssh.Command{Script: scripts.DataChanges, Args: args, Root: true})
	if err != nil {
		return "", c.host.refused(err)
	}
	out = strings.TrimSuffix(out, "\n")
	return out[strings.LastIndex(out, "\n")+1:], nil
}

// excluded returns the expression of find for what excludeOptions leaves out, and for the mount points.
func (c *Changes) excluded() []string {
	list := []string{"-false"}
	for _, pattern := range slices.Concat(setAsidePatterns, c.source.Exclude) {
		if !strings.Contains(pattern, "/") {
			list = append(list, "-o", "-name", pattern)
			continue
		}
		pattern = path.Clean("/" + pattern)
		deeper := "." + strings.Repeat("/*", strings.Count(pattern, "/")+1) // find's wildcards match slashes too
		list = append(list, "-o", "-path", "."+pattern, "!", "-path", deeper)
	}
	apart := c.Apart
	if c.before != "" { // which was summed without them. find enters no other file system anyway
		apart = nil
	}
	for _, point := range apart {
		if below, is := strings.CutPrefix(point, c.source.Path+"/"); is {
			list = append(list, "-o", "-path", "./"+LiteralPattern(below))
		}
	}
	return list
}

// Comparison is how restic decides which files it takes from the parent snapshot. The zero value compares inodes,
// ctimes, mtimes and sizes.
type Comparison struct {
	ReadsAll bool
	IsClone  bool   // only mtimes and sizes count
	Skip     string // a file on the host with patterns of files that are left out
}

// args returns the arguments of data_restic.sh.
func (c Comparison) args() []string {
	switch {
	case c.ReadsAll:
		return []string{"--force", c.Skip}
	case c.IsClone:
		return []string{"--ignore-inode", c.Skip}
	}
	return []string{"", c.Skip}
}
