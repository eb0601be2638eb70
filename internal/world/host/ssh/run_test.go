package ssh

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/world/host/scripts"
)

func TestRunQuotesWhatItPasses(t *testing.T) {
	h := newFakeSSH(t).host(t, Target{User: "root"}, Options{})
	args := []string{"", "a b", "it's", `"$HOME" \n`, "line\nbreak", "-n", "*", "ä"}
	out, err := h.Output(context.Background(), Command{
		Script: `for a; do printf '<%s>' "$a"; done; cat`, Args: args, Stdin: strings.NewReader("stdin's"),
	})
	if err != nil {
		t.Fatal(err)
	}
	want := "<" + strings.Join(args, "><") + ">stdin's"
	if out != want {
		t.Errorf("got %q, want %q", out, want)
	}
}

// TestOtherLoginShells: fish knows no assignment in front of a command and reads a backslash between single quotes; a
// shell that runs nothing may end well, and nothing was held, stopped or started then.
func TestOtherLoginShells(t *testing.T) {
	f := newFakeSSH(t)
	ssh := read(t, f.Path("ssh"))
	shell := func(text string) {
		write(t, f.Path("shell"), text, 0o755)
		write(t, f.Path("ssh"), strings.ReplaceAll(ssh, `exec sh -c "$1"`, `exec "$D/shell" -c "$1"`), 0o755)
	}
	shell("#!/bin/sh\nprintf %s \"$2\" >\"${0%/*}/line\"\nexec sh \"$@\"\n")
	h := f.host(t, Target{}, Options{})
	script := `case 'a\b' in *\\*) printf '%s\n' "$1" ;; esac`
	if out, err := h.Output(t.Context(), Command{Script: script, Args: []string{`it's \`}}); err != nil || out != `it's \`+"\n" {
		t.Errorf("%q, %v", out, err)
	}
	want := []string{"exec", "env", "LC_ALL=C", "/bin/sh", "-c", sayBegin + script, "requeen", `it's \`}
	if have := fishWords(read(t, f.Path("line"))); !slices.Equal(have, want) {
		t.Errorf("fish reads %q", have)
	}
	for _, text := range []string{"#!/bin/sh\necho 'fish: Unsupported use' >&2\n", "#!/bin/sh\necho 'Unsupported use' >&2\nexit 1\n"} {
		shell(text)
		if err := h.Run(t.Context(), Command{Script: "true"}); !errors.Is(err, ErrNothingRan) || !strings.Contains(err.Error(), "Unsupported use") {
			t.Errorf("a shell that runs nothing: %v", err)
		}
	}
}

// fishWords are the words of a line as fish reads them: in single quotes a backslash takes a quote or another one
// with it, outside of them any character.
func fishWords(line string) (words []string) {
	word, quoted := "", false
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == '\\' && i+1 < len(line) && (!quoted || strings.ContainsRune(`\'`, rune(line[i+1]))):
			i++
			word += line[i : i+1]
		case c == '\'':
			quoted = !quoted
		case c == ' ' && !quoted:
			words, word = append(words, word), ""
		default:
			word += line[i : i+1]
		}
	}
	return append(words, word)
}

func TestRunTellsStatusAndStderr(t *testing.T) {
	h := newFakeSSH(t).host(t, Target{}, Options{})
	for _, status := range []int{1, 113, 254, 255} {
		err := h.Run(context.Background(), Command{Script: `echo first >&2; echo why >&2; exit "$1"`, Args: []string{fmt.Sprint(status)}})
		var exit *ExitError
		if !errors.As(err, &exit) || exit.Status != status || !strings.HasSuffix(err.Error(), ": why") {
			t.Errorf("status %d: got %v", status, err)
		}
	}
}

func TestContextEndsRun(t *testing.T) {
	f := newFakeSSH(t)
	h := f.host(t, Target{}, Options{})
	fifo := f.Path("begun")
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		eventually(t, "the command runs", func() bool { return exists(fifo) })
		cancel()
	}()
	begin := time.Now()
	err := h.Run(ctx, Command{Script: `touch "$1"; exec sleep 1000`, Args: []string{fifo}})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	if took := time.Since(begin); took > 10*time.Second {
		t.Errorf("it took %v", took)
	}
}

func TestRootIsNeeded(t *testing.T) {
	f := newFakeSSH(t)
	write(t, f.Path("bin/id"), "#!/bin/sh\n[ \"$1\" = -un ] && echo ops || echo 1000\n", 0o755)
	h := f.host(t, Target{User: "ops"}, Options{})
	err := h.Run(context.Background(), Command{Script: "true", Root: true})
	if !errors.Is(err, ErrSudo) || !strings.Contains(err.Error(), "ops ALL=(root) NOPASSWD: /bin/sh") {
		t.Errorf("got %v", err)
	}
	if err := h.Run(context.Background(), Command{Script: "true"}); err != nil {
		t.Errorf("a command that needs no root: %v", err)
	}
}

func TestSudo(t *testing.T) {
	f := newFakeSSH(t)
	h := f.host(t, Target{User: "ops", Become: "sudo"}, Options{})
	sudo := f.Path("bin/sudo")
	write(t, sudo, "#!/bin/sh\n[ \"$1 $2\" = '-n --' ] || exit 99\nshift 2\nexec \"$@\"\n", 0o755)
	out, err := h.Output(context.Background(), Command{Script: `echo "$1"`, Args: []string{"a 'b'"}, Root: true})
	if err != nil || out != "a 'b'\n" {
		t.Errorf("got %q, %v", out, err)
	}
	const (
		nameless = "sudo: unable to resolve host m1: Name or service not known\n"
		// What sudo-rs says of a setting that it does not know, though requeen itself may have advised it.
		unknown = "/etc/sudoers:5:15: unknown setting: 'requiretty'\nDefaults:ops !requiretty\n              ^~~~~~~~~~\n"
	)
	for said, before := range map[string]string{
		"sudo: a password is required":                        "",
		"Sorry, user ops is not allowed to execute '/bin/sh'": nameless,
		"ops is not in the sudoers file.":                     nameless,
		"sudo: sorry, you must have a tty to run sudo":        "",
		"sudo: I'm sorry ops. I'm afraid I can't do that":     unknown, // sudo-rs 0.2.15, as the next two
		"sudo: interactive authentication is required":        unknown,
		"sudo: sudoers file not found: /etc/sudoers":          "",
	} {
		write(t, sudo, "#!/bin/sh\necho "+scripts.Quote(before+said)+" >&2\nexit 1\n", 0o755)
		h := f.host(t, Target{User: "ops", Become: "sudo"}, Options{}) // open shells need no sudo again
		err = h.Run(context.Background(), Command{Script: "true", Root: true})
		if !errors.Is(err, ErrSudo) || !strings.Contains(err.Error(), "sudo said: "+said) {
			t.Errorf("%s: got %v", said, err)
		}
	}
}

// TestSudoIsNotInstalled: a line for /etc/sudoers helps nobody then.
func TestSudoIsNotInstalled(t *testing.T) {
	f := newFakeSSH(t)
	write(t, f.Path("rc"), "echo 'mesg: ttyname failed' >&2\n", 0o644)
	write(t, f.Path("bin/env"), "#!/bin/sh\necho \"env: 'sudo': No such file or directory\" >&2\nexit 127\n", 0o755)
	there := f.host(t, Target{User: "ops", Become: "sudo"}, Options{})
	here := f.host(t, Target{Local: true, Become: "sudo"}, Options{})
	for _, h := range []*Host{there, here} {
		if h == here {
			t.Setenv("PATH", t.TempDir())
		}
		err := h.Run(t.Context(), Command{Script: "true", Root: true})
		if !errors.Is(err, ErrSudo) || !strings.Contains(err.Error(), "sudo is not installed") || strings.Contains(err.Error(), "NOPASSWD") {
			t.Errorf("%+v", err)
		}
	}
}

// TestSudoMayWarn: it does so at each call where the host's own name is not in its /etc/hosts.
// A script that fails then has failed by itself.
func TestSudoMayWarn(t *testing.T) {
	f := newFakeSSH(t)
	h := f.host(t, Target{User: "ops", Become: "sudo"}, Options{})
	write(t, f.Path("bin/sudo"), "#!/bin/sh\necho 'sudo: unable to resolve host m1: Name or service not known' >&2\nshift 2\nexec \"$@\"\n", 0o755)
	err := h.Run(t.Context(), Command{Script: "echo 'docker.service does not start' >&2; exit 1", Root: true})
	var exit *ExitError
	if !errors.As(err, &exit) || exit.Status != 1 || exit.Stderr != "docker.service does not start\n" {
		t.Errorf("%v", err)
	}
}

// TestAHostThatGivesNoFurtherSession: many a host is hardened with MaxSessions 1 or 2. What is
// refused there gets a connection of its own, and its whole input.
func TestAHostThatGivesNoFurtherSession(t *testing.T) {
	f := newFakeSSH(t)
	h := f.host(t, Target{User: "root"}, Options{})
	write(t, f.Path("few"), "", 0o644)
	out, err := h.Output(t.Context(), Command{Script: "cat; exit 0", Stdin: strings.NewReader(strings.Repeat("x", 1<<20))})
	if err != nil || len(out) != 1<<20 {
		t.Errorf("%d bytes, %v", len(out), err)
	}
}

// A firewall may limit logins. The command has not run then, and ssh has said why.
func TestFurtherConnectionRefused(t *testing.T) {
	f := newFakeSSH(t)
	h := f.host(t, Target{User: "root"}, Options{})
	if err := h.Connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	write(t, f.Path("few"), "", 0o644)
	write(t, f.Path("refuse"), "ssh: connect to host m1.example.com port 22: Connection refused\n", 0o644)
	if err := h.Run(t.Context(), Command{Script: "true"}); !errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), "Connection refused") {
		t.Error(err)
	}
	var failure *Error
	err := h.Run(t.Context(), Command{Script: "true"})
	if !errors.As(err, &failure) || !strings.Contains(failure.Diagnostic.Remedy, "MaxSessions") {
		t.Errorf("the error does not name the limits: %v", err)
	}
}
