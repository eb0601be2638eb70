package ssh

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

// hostWithShells returns a host whose spare shells are all ready.
func hostWithShells(t *testing.T) (*Host, *fakeSSH) {
	t.Helper()
	f := newFakeSSH(t)
	h := f.host(t, Target{User: "root"}, Options{})
	if err := h.Run(t.Context(), Command{Script: "true", Root: true}); err != nil {
		t.Fatal(err)
	}
	awaitShells(t, h)
	return h, f
}

func awaitShells(t *testing.T, h *Host) {
	t.Helper()
	spare := &h.master.spare
	eventually(t, "the shells are ready", func() bool {
		spare.mu.Lock()
		defer spare.mu.Unlock()
		isStarting := func(sh *rootShell) bool { return !isClosed(sh.ready) }
		return len(spare.shells) == wantedShells && !slices.ContainsFunc(spare.shells, isStarting)
	})
}

func TestCommandsShareAShellAndNothingElse(t *testing.T) {
	h, f := hostWithShells(t)
	sessions := f.Tries()
	everyByte := []byte("-")
	for b := range 256 {
		everyByte = append(everyByte, byte(b), '1')
	}
	args := []string{"", "a b", "it's", `"$HOME" \n`, "line\nbreak", "`id`", "\x81\xff", "$(id)"}
	for _, test := range []struct {
		command        Command
		stdout, stderr string
		status         int
	}{
		{command: Command{Script: `printf '<%s>' "$@"`, Args: args}, stdout: "<" + strings.Join(args, "><") + ">"},
		{command: Command{Script: "cat", Stdin: bytes.NewReader(everyByte)}, stdout: string(everyByte)},
		{command: Command{Script: "true", Stdin: strings.NewReader(strings.Repeat("unread", 10000))}},
		{command: Command{Script: `cat; printf '\001'; printf why >&2; exit 7`}, stdout: "\x01", stderr: "why", status: 7},
		{command: Command{Script: "cd /proc; export LEFT=1; umask 777; (sleep 0.1; echo late) &"}, stdout: "late\n"},
		{command: Command{Script: `[ "$PWD" != /proc ] && [ "$(umask)" != 0777 ] && echo "$LEFT"`}, stdout: "\n"},
		{command: Command{Script: "exit 255"}, status: 255},
	} {
		test.command.Root = true
		out, err := h.Output(t.Context(), test.command)
		exit, isExit := errors.AsType[*ExitError](err)
		isExpectedFailure := isExit && exit.Status == test.status && exit.Stderr == test.stderr
		if out != test.stdout || (err != nil || test.status != 0) && !isExpectedFailure {
			t.Errorf("%s: got %q, %v", test.command.Script, out, err)
		}
		awaitShells(t, h)
	}
	const checkAfter255 = 1
	if started := f.Tries() - sessions; started != checkAfter255 {
		t.Errorf("ssh was started %d times", started)
	}
}

func TestStreamedInputReachesACommandInAShell(t *testing.T) {
	h, _ := hostWithShells(t)
	input := strings.Repeat("echo no command\n", 100000)
	out, err := h.Output(t.Context(), Command{Script: "cat; exit 3", Stdin: strings.NewReader(input), Root: true})
	if exit, ok := errors.AsType[*ExitError](err); !ok || exit.Status != 3 || out != input {
		t.Errorf("got %d of %d bytes, and %v", len(out), len(input), err)
	}
	awaitShells(t, h)
}

func TestADialogueInAShellHoldsNothingBack(t *testing.T) {
	h, _ := hostWithShells(t)
	conn, err := h.DialCommand(t.Context(), Command{Script: "cat", Root: true})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
	for b := range 256 {
		if _, err = conn.Write([]byte{byte(b)}); err == nil {
			_, err = conn.Read(make([]byte, 1))
		}
		if err != nil {
			t.Fatalf("byte %d: %v", b, err)
		}
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func TestAShellThatEndsEarlyIsAFailureAndIsNotUsedAgain(t *testing.T) {
	h, _ := hostWithShells(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancels := writerFunc(func(p []byte) (int, error) { cancel(); return len(p), nil })
	refuses := writerFunc(func([]byte) (int, error) { return 0, io.ErrShortWrite })
	if err := h.Run(ctx, Command{Script: "echo a; sleep 600", Stdout: cancels, Root: true}); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
	if err := h.Run(t.Context(), Command{Script: "echo a", Stdout: refuses, Root: true}); !errors.Is(err, io.ErrShortWrite) {
		t.Errorf("unwritten output: %v", err)
	}
	for _, script := range []string{"kill -9 0", "kill -9 $PPID"} {
		if err := h.Run(t.Context(), Command{Script: script, Root: true}); err == nil {
			t.Errorf("%s: no error", script)
		}
	}
	for range 2 * wantedShells {
		if out, err := h.Output(t.Context(), Command{Script: "echo b", Root: true}); out != "b\n" || err != nil {
			t.Errorf("afterwards: %q, %v", out, err)
		}
	}
}

func TestAMarkerIsFoundAcrossWrites(t *testing.T) {
	const text = "a\x01MAb\n\x01"
	var out bytes.Buffer
	output := &markedOutput{marker: []byte("\x01MARK")}
	end := output.passTo(&out)
	if _, err := io.Copy(output, iotest.OneByteReader(strings.NewReader(text+"\x01MARK42\nlate"))); err != nil {
		t.Fatal(err)
	}
	if status := <-end; status != "42" || out.String() != text {
		t.Errorf("got %q and status %q", out.String(), status)
	}
}
