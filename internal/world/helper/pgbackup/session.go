package pgbackup

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
)

// PsqlSessionRunner runs database.PostgreSQLBackupSessionCommand, a psql session, in the server's container until stdin ends.
type PsqlSessionRunner func(stdin io.Reader, stdout io.Writer) error

// session is one psql connection to the PostgreSQL server.
type session struct {
	input  *io.PipeWriter
	output *bufio.Reader
	ended  chan struct{}
	// abort ends the session from any goroutine. Later queries fail with the cause.
	abort func(cause error)
}

func connect(client PsqlSessionRunner) *session {
	stdin, input := io.Pipe()
	output, stdout := io.Pipe()
	s := &session{input: input, output: bufio.NewReader(output), ended: make(chan struct{})}
	s.abort = func(cause error) { _, _ = stdout.CloseWithError(cause), input.Close() }
	go func() {
		defer close(s.ended)
		err := cmp.Or(client(stdin, stdout), errors.New("the connection to the server has ended"))
		_, _ = stdin.CloseWithError(err), stdout.CloseWithError(err)
	}()
	return s
}

func (s *session) readLine() (string, error) {
	line, err := s.output.ReadString('\n')
	return strings.TrimSuffix(line, "\n"), err
}

// querySingleRow runs a statement that returns exactly one row, and decodes the columns by name into a Row.
func querySingleRow[Row any](s *session, statement string) (row Row, _ error) {
	// A write fails only once the session has ended, and the read then returns the cause.
	_, _ = fmt.Fprintf(s.input, "select row_to_json(result) from (%s) result;\n", statement)
	line, err := s.readLine()
	if err != nil {
		return row, err
	}
	if err := json.Unmarshal([]byte(line), &row); err != nil {
		return row, fmt.Errorf("the answer of psql can't be read: %w", err)
	}
	return row, nil
}

// psqlExitTimeout limits the wait for psql to exit, which it can't do while its container is paused.
const psqlExitTimeout = 5 * time.Second

func (s *session) close() {
	_ = s.input.Close()
	select {
	case <-s.ended:
	case <-time.After(psqlExitTimeout):
	}
}
