package cli

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// TestAnInterruptEndsAnImportThatWaits: who types backup import - and sends nothing, or whose ssh hangs,
// gets out of it with Ctrl-C.
func TestAnInterruptEndsAnImportThatWaits(t *testing.T) {
	withData(t)
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, args := range map[string][]string{
		"an archive from standard input":    {"-"},
		"an unlock key from standard input": {"-unlock-key=-", "swarm.tar"},
		"an archive from a named pipe":      {pipe},
	} {
		t.Run(name, func(t *testing.T) {
			stdin, input, err := os.Pipe()
			if err == nil && args[0] == pipe {
				input, err = os.OpenFile(pipe, os.O_RDWR, 0) // which waits for no reader
			}
			if err != nil {
				t.Fatal(err)
			}
			defer input.Close()
			var said bytes.Buffer
			cmd := exec.CommandContext(t.Context(), "requeen", append([]string{"backup", "import"}, args...)...) // which TestMain has put there
			cmd.Stdin, cmd.Stderr = stdin, &said
			cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+t.TempDir())
			if err := errors.Join(cmd.Start(), stdin.Close()); err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(input.SetWriteDeadline(time.Now().Add(time.Minute)), beginArchive(input)); err != nil {
				t.Fatalf("it reads nothing: %v\n%s", err, &said)
			}
			if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
				t.Fatal(err)
			}
			stuck := time.AfterFunc(30*time.Second, func() { _ = cmd.Process.Kill() })
			defer stuck.Stop()
			var ended *exec.ExitError
			if err := cmd.Wait(); !errors.As(err, &ended) || ended.Sys().(syscall.WaitStatus).Signal() != syscall.SIGINT {
				t.Errorf("the interrupt did not end it: %v\n%s", err, &said)
			}
		})
	}
}

// beginArchive writes more than a pipe holds, and not all: the reader is reading when it returns.
func beginArchive(pipe io.Writer) error {
	archive := tar.NewWriter(pipe)
	if err := archive.WriteHeader(&tar.Header{Name: "other", Mode: 0o600, Size: 1 << 20}); err != nil {
		return err
	}
	_, err := archive.Write(make([]byte, 256<<10))
	return err
}
