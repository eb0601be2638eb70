// Package sessiontest makes sessions for the tests of the packages above operation.
package sessiontest

import (
	"io"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/command/operation"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/fixture"
	"github.com/requeen/requeen/schema"
)

// New returns a session that has read no configuration yet, at which nobody types, and whose journals are temporary.
func New(t *testing.T, out, errOut io.Writer) *operation.Session {
	return &operation.Session{Options: operation.Options{Terminal: terminal.Terminal{In: strings.NewReader(""), Out: out, Err: errOut},
		Dependencies: operation.SystemDependencies(), Version: "0.1.0", Journal: t.TempDir(),
		Extend: func(*operation.Session) operation.Extensions {
			return operation.Extensions{Schedules: fixture.Silent{}, Listener: fixture.Silent{}}
		}}}
}

// Scripted is a session whose observation and backups a test sets.
type Scripted struct {
	*operation.Session
	Result operation.Outcome
}

// With returns a silent session of a configuration.
func With(t *testing.T, cfg *schema.Config) *Scripted {
	return &Scripted{Session: New(t, io.Discard, io.Discard).Side(cfg)}
}

func (s *Scripted) Seen() *state.State { return s.Result.Seen }

func (s *Scripted) Outcome() operation.Outcome {
	s.Result.Config, s.Result.At = s.Config(), s.Now()
	return s.Result
}
