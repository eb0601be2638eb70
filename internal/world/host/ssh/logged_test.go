package ssh

import (
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/requeen/requeen/internal/base/runlog"
)

// lines is a log that tests of this package may write to side by side.
type lines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func TestEveryCommandIsLogged(t *testing.T) {
	var log lines
	defer runlog.To(&log, func(err error) { t.Error(err) })()
	h := newFakeSSH(t).host(t, Target{}, Options{})
	_, err := h.Output(t.Context(), Command{Script: `cat; exit "$1"`, Args: []string{"0"}, Stdin: strings.NewReader("what stdin carries")})
	if err != nil {
		t.Fatal(err)
	}
	if err := h.Run(t.Context(), Command{Script: "echo why >&2\nexit 7"}); err == nil {
		t.Fatal("it did not fail")
	}
	for _, want := range []string{`host m1: ssh connects: ok`, `host m1: cat; exit "\$1" 0: exit status 0`, `host m1: echo why >&2 exit 7: exit status 7: why`} {
		if !regexp.MustCompile(`(?m)^\S+Z +[\d.]+s ` + want + `$`).MatchString(log.String()) {
			t.Errorf("%q is missing in\n%s", want, log.String())
		}
	}
	if strings.Contains(log.String(), "stdin carries") {
		t.Errorf("what stdin carried is in\n%s", log.String())
	}
}
