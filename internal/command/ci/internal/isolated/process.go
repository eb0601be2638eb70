// Package isolated handles a pull request as data. It unpacks the files of a commit, and runs a child process that the
// kernel confines to reading them.
//
// The child is this program. It confines itself before it reads its input, so the parent can tell a machine that
// offers no confinement from an input that has made the child fail.
package isolated

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"
)

// ErrChildFailed is in the error for a confined child that has exceeded a limit, or has crashed.
var ErrChildFailed = errors.New("the isolated process has failed")

// Process describes a child. It inherits no environment variable and no open file.
type Process struct {
	// Root is the only directory that the child can read, and Dir is its working directory within Root.
	Root, Dir string
	Input     []byte

	TimeLimit        time.Duration
	MemoryLimitBytes uint64
}

const (
	childArgument  = "isolated-child"
	confinedLine   = "confined\n"
	maxOutputBytes = 16 << 20
	maxErrorBytes  = 64 << 10
)

// Run starts the child, and returns what its handler has returned. That output is untrusted.
func (p Process) Run(ctx context.Context) ([]byte, error) {
	root, err := filepath.Abs(p.Root)
	if err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeout(ctx, p.TimeLimit)
	defer cancel()
	cmd := exec.CommandContext(limited, "/proc/self/exe", childArgument, root, p.TimeLimit.String(),
		strconv.FormatUint(p.MemoryLimitBytes, 10))
	cmd.Dir, cmd.Env = filepath.Join(root, p.Dir), []string{"GOMAXPROCS=2"}
	if zone, isSet := os.LookupEnv("TZ"); isSet {
		cmd.Env = append(cmd.Env, "TZ="+zone)
	}
	stdout, stderr := &limitedBuffer{limit: maxOutputBytes}, &limitedBuffer{limit: maxErrorBytes}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(p.Input), stdout, stderr
	if err = detach(cmd); err == nil {
		err = cmd.Run()
	}
	output, wasConfined := bytes.CutPrefix(stdout.data, []byte(confinedLine))
	firstError, _, _ := bytes.Cut(stderr.data, []byte("\n"))
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case limited.Err() != nil && err != nil:
		return nil, fmt.Errorf("%w: it has taken longer than %s", ErrChildFailed, p.TimeLimit)
	case !wasConfined && len(firstError) > 0:
		return nil, errors.New(string(firstError))
	case !wasConfined:
		return nil, errors.Join(errors.New("the process has not confined itself"), err)
	case stdout.isExceeded:
		return nil, fmt.Errorf("%w: its answer is larger than %d MiB", ErrChildFailed, maxOutputBytes>>20)
	case err == nil:
		return output, nil
	}
	return nil, fmt.Errorf("%w: it has crashed, or needs more than %d MiB of memory (%w: %.200q)", ErrChildFailed,
		p.MemoryLimitBytes>>20, err, firstError)
}

// ServeIfChild returns at once, unless Process.Run has started this process. Then it confines the process, passes the
// input to handle, writes the result, and exits.
func ServeIfChild(handle func(input []byte) ([]byte, error)) {
	if len(os.Args) != 5 || os.Args[1] != childArgument {
		return
	}
	if err := serve(os.Args[2], os.Args[3], os.Args[4], handle); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func serve(root, timeText, memoryText string, handle func([]byte) ([]byte, error)) error {
	timeLimit, timeErr := time.ParseDuration(timeText)
	memoryLimit, memoryErr := strconv.ParseUint(memoryText, 10, 64)
	if err := errors.Join(timeErr, memoryErr); err != nil {
		return err
	}
	_, _ = time.Now().Zone() // loads the local time zone while its file can be read
	if err := confine(root, timeLimit, memoryLimit); err != nil {
		return err
	}
	if _, err := os.Stdout.WriteString(confinedLine); err != nil {
		return err
	}
	input, err := io.ReadAll(os.Stdin)
	if err != nil {
		return err
	}
	output, err := handle(input)
	if err == nil {
		_, err = os.Stdout.Write(output)
	}
	return err
}

// limitedBuffer collects a process's output. A write beyond the limit fails, which closes the process's pipe.
type limitedBuffer struct {
	data       []byte
	limit      int
	isExceeded bool
}

func (b *limitedBuffer) Write(data []byte) (int, error) {
	if len(b.data)+len(data) > b.limit {
		b.isExceeded = true
		return 0, io.ErrShortWrite
	}
	b.data = append(b.data, data...)
	return len(data), nil
}
