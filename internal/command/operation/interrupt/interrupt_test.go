package interrupt

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/requeen/requeen/plan/document"
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"requeen-unread": unread})
}

// Whoever interrupts a backup twice while it reads a database is told that the database is down.
func TestTheSecondInterruptNamesWhatStaysDown(t *testing.T) {
	p := &document.Plan{Steps: []document.Step{{Kind: document.Quiesce, Backup: "state"}, {Kind: document.ArchiveData, Backup: "state"}, {Kind: document.Resume, Backup: "state"}, {Kind: document.Stop, Backup: "state"}}}
	for _, want := range []string{"scaled to 0", "requeen apply", "requeen abandon"} {
		if text := forcedExitMessage(p); !strings.Contains(text, want) {
			t.Errorf("%q is not in: %s", want, text)
		}
	}
}

// unread is a run that says something once nobody reads it any more, and loses its terminal.
func unread() {
	first, stop := CatchSignals(&document.Plan{})
	defer stop()
	fmt.Println("step 1")
	for _, s := range []syscall.Signal{syscall.SIGHUP, syscall.SIGTERM} {
		if err := syscall.Kill(os.Getpid(), s); err != nil {
			panic(err)
		}
	}
	<-first
	fmt.Fprint(os.Stderr, "it goes on")
}

// A run that died with its terminal, or with the tee that it was piped into, would leave services
// without tasks and engines held until somebody comes back.
func TestARunOutlivesWhoeverReadsIt(t *testing.T) {
	reader, output, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	reader.Close()
	var said strings.Builder
	cmd := exec.Command("requeen-unread") // which TestMain has put there
	cmd.Stdout, cmd.Stderr = output, &said
	if err := cmd.Run(); err != nil || !strings.Contains(said.String(), "it goes on") {
		t.Errorf("it ended with %v, and said %q", err, said.String())
	}
}
