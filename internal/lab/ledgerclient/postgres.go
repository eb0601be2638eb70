package ledgerclient

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

const (
	dialTimeout  = 500 * time.Millisecond
	queryTimeout = 10 * time.Second

	protocolVersion = 3 << 16
)

// session is a connection to a PostgreSQL that trusts its clients. It implements the simple query protocol.
type session struct {
	conn   net.Conn
	reader *bufio.Reader
}

func connect(ctx context.Context, address string) (*session, error) {
	dialer := net.Dialer{Timeout: dialTimeout}
	conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(address, strconv.Itoa(lab.LedgerDatabasePort)))
	if err != nil {
		return nil, err
	}
	s := &session{conn: conn, reader: bufio.NewReader(conn)}
	startup := append(binary.BigEndian.AppendUint32(nil, protocolVersion), "user\x00postgres\x00\x00"...)
	if _, err := s.exchange("", startup); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *session) close() { _ = s.conn.Close() }

// query runs a statement with at most one column, and returns its values once the server has committed it.
func (s *session) query(statement string) ([]string, error) {
	return s.exchange("Q", []byte(statement+"\x00"))
}

// exchange sends a message, and reads the answers until the server is ready for the next one.
func (s *session) exchange(kind string, body []byte) (values []string, err error) {
	if err := s.conn.SetDeadline(time.Now().Add(queryTimeout)); err != nil {
		return nil, err
	}
	message := binary.BigEndian.AppendUint32([]byte(kind), uint32(4+len(body)))
	if _, err := s.conn.Write(append(message, body...)); err != nil {
		return nil, err
	}
	for {
		answer, content, err := s.receive()
		if err != nil {
			return nil, err
		}
		switch answer {
		case 'D': // DataRow: the number of columns, the value's length, and the value
			values = append(values, string(content[2+4:]))
		case 'E': // ErrorResponse
			return nil, fmt.Errorf("PostgreSQL answers %q", content)
		case 'Z': // ReadyForQuery
			return values, nil
		}
	}
}

func (s *session) receive() (kind byte, content []byte, err error) {
	var header [5]byte
	if _, err := io.ReadFull(s.reader, header[:]); err != nil {
		return 0, nil, err
	}
	content = make([]byte, binary.BigEndian.Uint32(header[1:])-4)
	_, err = io.ReadFull(s.reader, content)
	return header[0], content, err
}
