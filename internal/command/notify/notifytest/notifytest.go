// Package notifytest provides local HTTP and SMTP servers that receive notifications in tests.
package notifytest

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/textproto"
	"strings"
	"sync"
	"testing"
	"time"
)

// Received is an HTTP request or a mail that a Receiver has accepted.
type Received struct {
	Target string // the HTTP method and request URI, or the SMTP commands before the data
	Header http.Header
	Body   string
}

// Receiver records the requests or mails that a test server receives.
type Receiver struct {
	Address string // host:port

	mu       sync.Mutex
	received []Received
}

// Take returns everything that was received since the previous call.
func (r *Receiver) Take() []Received {
	r.mu.Lock()
	defer r.mu.Unlock()
	got := r.received
	r.received = nil
	return got
}

func (r *Receiver) add(got Received) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.received = append(r.received, got)
}

// HTTP starts a web server on the loopback address. If a request's path contains "refuse", it answers with status 403
// and the request's URL. For "hang" it never answers, and for "unknown" it answers as Healthchecks does for an unknown
// check.
func HTTP(t *testing.T) *Receiver { return HTTPAt(t, "127.0.0.1") }

// HTTPAt is like HTTP, but listens on another address of this machine, such as a lab's gateway.
func HTTPAt(t *testing.T, ip string) *Receiver {
	r, listener := listen(t, ip)
	handler := http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		switch {
		case strings.Contains(q.URL.Path, "hang"):
			<-t.Context().Done()
		case strings.Contains(q.URL.Path, "refuse"):
			http.Error(w, q.URL.String(), http.StatusForbidden)
		case strings.Contains(q.URL.Path, "unknown"):
			_, _ = io.WriteString(w, "OK (not found)")
		default:
			r.add(Received{q.Method + " " + q.URL.RequestURI(), q.Header, string(body)})
			_, _ = io.WriteString(w, "{}")
		}
	})
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: handler}
	server.SetKeepAlivesEnabled(false) // An idle connection would stop the clock of a client that runs under synctest.
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return r
}

func listen(t *testing.T, ip string) (*Receiver, net.Listener) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", net.JoinHostPort(ip, "0"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	return &Receiver{Address: listener.Addr().String()}, listener
}

// SMTP starts a mail server that accepts any login, and rejects recipients whose address contains "refuse".
func SMTP(t *testing.T) *Receiver {
	r, listener := listen(t, "127.0.0.1")
	return r.serveMail(listener, nil)
}

// SecureSMTP is like SMTP, but uses TLS with an untrusted certificate. With isImplicit it uses TLS from the start.
// Otherwise it offers STARTTLS, and then only the LOGIN mechanism.
func SecureSMTP(t *testing.T, isImplicit bool) *Receiver {
	web := httptest.NewTLSServer(nil)
	web.Close()
	config := &tls.Config{Certificates: web.TLS.Certificates, MinVersion: tls.VersionTLS12}
	r, listener := listen(t, "127.0.0.1")
	if isImplicit {
		return r.serveMail(tls.NewListener(listener, config), nil)
	}
	return r.serveMail(listener, config)
}

func (r *Receiver) serveMail(listener net.Listener, startTLS *tls.Config) *Receiver {
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go r.serveSMTPSession(conn, startTLS)
		}
	}()
	return r
}

func (r *Receiver) serveSMTPSession(conn net.Conn, startTLS *tls.Config) {
	defer func() { _ = conn.Close() }()
	c, transcript, offer := textproto.NewConn(conn), "", "AUTH PLAIN"
	if startTLS != nil {
		offer = "STARTTLS"
	}
	for answer := "220 ready"; answer == "" || c.PrintfLine("%s", answer) == nil; {
		line, err := c.ReadLine()
		if err != nil {
			return
		}
		transcript += line + "\n"
		switch verb, _, _ := strings.Cut(line, " "); {
		case verb == "EHLO":
			answer = "250-hello\r\n250 " + offer
		case verb == "STARTTLS":
			_ = c.PrintfLine("220 go on")
			c, answer, offer = textproto.NewConn(tls.Server(conn, startTLS)), "", "AUTH LOGIN"
		case verb == "AUTH":
			answer = "235 welcome"
		case verb == "QUIT":
			answer = "221 bye"
		case strings.Contains(line, "refuse"):
			answer = "550 not " + line
		case verb == "DATA":
			_ = c.PrintfLine("354 go on")
			header, _ := c.ReadMIMEHeader()
			body, _ := c.ReadDotBytes()
			r.add(Received{transcript, http.Header(header), string(body)})
			answer = "250 taken"
		default:
			answer = "250 ok"
		}
	}
}

// Expect fails the test unless, since the last call, exactly one message with the prefix message has arrived (none if
// message is ""), and one heartbeat has arrived if and only if heartbeat is set.
func (r *Receiver) Expect(t *testing.T, message string, heartbeat bool) {
	t.Helper()
	var texts []string
	beats := 0
	for _, got := range r.Take() {
		if got.Target == "GET /beat" {
			beats++
		} else {
			texts = append(texts, got.Header.Get("Title")+"\n"+got.Body)
		}
	}
	text := strings.Join(texts, "\n")
	isMessageRight := len(texts) == min(len(message), 1) && strings.HasPrefix(text, message)
	isHeartbeatRight := beats <= 1 && (beats == 1) == heartbeat
	if !isMessageRight || !isHeartbeatRight {
		t.Errorf("%d heartbeats, and %d messages:\n%s\nwant:\n%s", beats, len(texts), text, message)
	}
}
