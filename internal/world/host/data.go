package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// DataStream is a directory or a single file as a tar archive. Close says whether it came whole.
type DataStream struct {
	io.ReadCloser
	changed string
	apart   []string
	file    bool
}

// File reports whether the path was a single file, after Close.
func (d *DataStream) File() bool { return d.file }

// Changed is what tar said of files that changed or vanished while they were read, after
// Close; empty where none did.
func (d *DataStream) Changed() string { return d.changed }

// Apart are the directories below this one whose content is not in the archive, since they
// are other file systems or hold its snapshots; after Close.
func (d *DataStream) Apart() []string { return d.apart }

// told takes the lines that name what is left out, of the script and of tar, out of what
// was written to stderr.
func (d *DataStream) told(stderr string) (rest string) {
	var lines []string
	top := ""
	apart := func(point string) {
		d.apart = lists.AppendIfAbsent(d.apart, point)
	}
	for _, line := range strings.Split(strings.TrimSpace(stderr), "\n") {
		left, skipped := strings.CutSuffix(line, ": file is on a different filesystem; not dumped")
		if dir, is := strings.CutPrefix(line, "requeen-reads "); is {
			top = dir
		} else if point, is := strings.CutPrefix(line, "requeen-apart "); is {
			apart(point)
		} else if line == "requeen-file" {
			d.file = true
		} else if skipped {
			_, name, _ := strings.Cut(left, ": ")
			apart(path.Join(top, name))
		} else {
			lines = append(lines, line)
		}
	}
	return strings.TrimSpace(strings.Join(lines, "\n"))
}

// DataSource is a directory or a single file to be read.
type DataSource struct {
	Path    string
	Exclude []string // patterns of the files of a directory that are left out
	// Witness is set for a volume that is mounted on Path only while a container uses it: the path of
	// the volume in such a container, through /proc. Nothing is read unless the two are the same.
	Witness string
	// IsSteady leaves the times of access out of the archive, so that the same files make the same bytes.
	IsSteady bool
}

// args returns the arguments of data.sh.
func (s DataSource) args(machineID string) ([]string, error) {
	if machineID == "" || !path.IsAbs(s.Path) || strings.ContainsAny(machineID+s.Path, "\x00\n\r") {
		return nil, fmt.Errorf("host: %q is not an absolute path without line breaks, or no machine ID was given", s.Path)
	}
	return append([]string{machineID, s.Path, s.Witness, tarOptionToKeepBaseName(s.Path)}, tarExcludeOptions(s.Exclude)...), nil
}

// OpenSource streams a directory or a file by the host's own tar. Its error is at the end of the
// stream, and Close returns it too.
func (h *Host) OpenSource(ctx context.Context, machineID string, source DataSource) (*DataStream, error) {
	args, err := source.args(machineID)
	if err != nil {
		return nil, err
	}
	if source.IsSteady {
		args = append(args, "--pax-option=exthdr.name=%d/PaxHeaders/%f,delete=atime,delete=ctime")
	}
	stream := &DataStream{}
	stream.ReadCloser, err = h.streamUntil(ctx, ssh.Command{Script: scripts.ArchiveData, Args: args, Root: true}, stream.wait)
	if err != nil {
		return nil, err
	}
	return stream, nil
}

// wait waits for tar, whose status 1 says only that files changed while they were read.
func (d *DataStream) wait(s *ssh.Session) error {
	err := s.Wait()
	said := d.told(s.Stderr())
	var exit *ssh.ExitError
	if errors.As(err, &exit) && exit.Status == 1 {
		d.changed, err = said, nil
	}
	return err
}

// RunCommand runs a program as root, guarded as every effect is. The error of one that
// failed holds what it wrote. What it leaves running in the background, such as a database
// that it has started, is not waited for.
func (h *Host) RunCommand(ctx context.Context, g Guard, args []string, seconds int) error {
	if err := g.validate(); err != nil {
		return err
	}
	if len(args) == 0 || seconds <= 0 {
		return errors.New("host: the command or its timeout is missing")
	}
	inside, leave := context.WithCancel(ctx)
	defer leave()
	done, failed := newWord("requeen-done"), newWord("requeen-failed")
	s, err := h.Start(inside, ssh.Command{
		Script: scripts.RunConfiguredCommand,
		Args: append([]string{h.pool.stateDir(), g.Cluster, strconv.FormatUint(g.Token, 10), g.MachineID,
			strconv.Itoa(seconds)}, args...),
		Stdout: io.MultiWriter(done, failed), Root: true,
	})
	if err != nil {
		return err
	}
	go func() { // sshd ends no session whose output a process in the background holds
		select {
		case <-done.heard:
		case <-failed.heard:
		case <-s.Ended():
		}
		select {
		case <-s.Ended():
		case <-time.After(ssh.HeldFor):
			leave()
		}
	}()
	err = s.Wait()
	select {
	case <-done.heard:
		return nil
	case <-failed.heard:
		text := strings.Join(strings.Fields(s.Stderr()), " ")
		return fmt.Errorf("it failed on %s: %s", h.Target().Name, cmp.Or(text, "no output"))
	default:
		return h.refused(err)
	}
}
