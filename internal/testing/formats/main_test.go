package formats

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/requeen/requeen/internal/cli"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/world/privatedir"
)

const identityFile, signKeyFile = "test-only-identity.txt", "test-only-sign.key"

// testdata is absolute, because the tests change their working directory.
var testdata string

func TestMain(m *testing.M) {
	privatedir.RunJanitorIfAsked()
	logrus.SetOutput(io.Discard)
	// The runtime starts its goroutine for signals at their first use, which must not be inside a synctest bubble.
	_, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	stop()
	archive.CompressAll([]byte("first")) // The same goes for the channel of the shared encoder.
	var err error
	if testdata, err = filepath.Abs("testdata"); err != nil {
		panic(err)
	}
	m.Run()
}

// operator is the machine on which commands are typed. Its directory is the working directory.
type operator struct {
	t            *testing.T
	dir          string
	dependencies workspace.Dependencies
}

func newOperator(t *testing.T, dependencies workspace.Dependencies) *operator {
	o := &operator{t: t, dir: t.TempDir(), dependencies: dependencies}
	o.dependencies.Environ = func() []string { return []string{"XDG_STATE_HOME=" + filepath.Join(o.dir, "state")} }
	t.Chdir(o.dir)
	must(t, os.WriteFile(identityFile, []byte(readFile(t, testdata, identityFile)), 0o600))
	return o
}

// run returns a command's exit status, its standard output, and its standard error.
func (o *operator) run(command string) (status int, stdout, stderr string) {
	var out, errOut lockedBuffer
	ctx := privatedir.WithPlace(o.t.Context(), o.t.TempDir())
	status = cli.Run(ctx, o.dependencies, strings.Fields(command), strings.NewReader(""), &out, &errOut)
	return status, out.text.String(), errOut.text.String()
}

// succeed returns the standard output of a command that must exit 0.
func (o *operator) succeed(command string) string {
	o.t.Helper()
	status, stdout, stderr := o.run(command)
	if status != 0 {
		o.t.Fatalf("requeen %s exits %d:\n%s%s", command, status, stdout, stderr)
	}
	return stdout
}

type lockedBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return string(text)
}

func decode[T any](t *testing.T, text string) (value T) {
	t.Helper()
	must(t, json.Unmarshal([]byte(text), &value))
	return value
}

// expectText checks that output has each part. The width of columns and the wrapping of lines do not matter.
func expectText(t *testing.T, output string, parts ...string) {
	t.Helper()
	unwrapped := strings.Join(strings.Fields(output), " ")
	for _, part := range parts {
		if !strings.Contains(unwrapped, part) {
			t.Errorf("the output lacks %q:\n%s", part, output)
		}
	}
}

func expectEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}
