package simcluster

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"path"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/filters"
	"github.com/moby/swarmkit/v2/api"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

const apiVersion = "1.51"

// request is a call of an engine's API.
type request struct {
	*http.Request
	host  *machine
	swarm *swarm // set for the routes of managers
	id    string // the part of the path that a route's * matches
	body  []byte
}

// handler returns the body of the response.
type handler func(request) ([]byte, error)

// replies makes a handler of a function with a typed result.
func replies[T any](f func(request) (T, error)) handler {
	return func(r request) ([]byte, error) {
		value, err := f(r)
		if err != nil {
			return nil, err
		}
		return json.Marshal(value)
	}
}

// acts makes a handler of a function without a result.
func acts(f func(request) error) handler {
	return func(r request) ([]byte, error) { return []byte("{}"), f(r) }
}

func decode[T any](r request) (value T) {
	must(json.Unmarshal(r.body, &value))
	return value
}

func (r request) filters() filters.Args {
	return mustGet(filters.FromJSON(r.URL.Query().Get("filters")))
}

func (r request) flag(name string) bool {
	isSet, _ := strconv.ParseBool(r.URL.Query().Get(name))
	return isSet
}

func (r request) version() api.Version {
	return api.Version{Index: mustGet(strconv.ParseUint(r.URL.Query().Get("version"), 10, 64))}
}

// apiError is an error with an HTTP status.
type apiError struct {
	status  int
	message string
}

func (e *apiError) Error() string { return e.message }

func notFound(message string) error    { return &apiError{http.StatusNotFound, message} }
func conflict(message string) error    { return &apiError{http.StatusConflict, message} }
func unavailable(message string) error { return &apiError{http.StatusServiceUnavailable, message} }

// findRoute returns the handler of the longest pattern that matches a call, and what its * matches.
func findRoute(routes map[string]handler, call string) (found handler, id string) {
	if exact := routes[call]; exact != nil {
		return exact, ""
	}
	for pattern, h := range routes {
		before, after, hasStar := strings.Cut(pattern, "*")
		rest, begins := strings.CutPrefix(call, before)
		if middle, ends := strings.CutSuffix(rest, after); hasStar && begins && ends && (found == nil || len(middle) < len(id)) {
			found, id = h, middle
		}
	}
	return found, id
}

func (r request) answer(call string) (_ []byte, err error) {
	var h handler
	if h, r.id = findRoute(engineRoutes, call); h != nil {
		return h(r)
	}
	if h, r.id = findRoute(managerRoutes, call); h == nil {
		panic("the simulated engine has no route " + call)
	}
	if r.swarm, err = r.host.managedSwarm(); err != nil {
		return nil, err
	}
	return h(r)
}

// serve answers the requests on one connection to the engine's socket.
func (l *login) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	for reader := bufio.NewReader(conn); ; {
		incoming, err := http.ReadRequest(reader)
		if err != nil {
			return
		}
		r := request{Request: incoming}
		if r.body, err = io.ReadAll(incoming.Body); err != nil {
			return
		}
		call := r.Method + " " + path.Clean(strings.TrimPrefix(r.URL.Path, "/v"+apiVersion))
		var body []byte
		var loadsInto *container
		err = l.do(r.Context(), call, func(m *machine) (err error) {
			if r.host = m; !m.isEngineUp {
				return errEngineDown
			}
			if r.Method == http.MethodPost || r.Method == http.MethodDelete {
				m.cluster.wakeAgents()
			}
			body, err = r.answer(call)
			loadsInto = m.execs[path.Base(path.Dir(call))].loadsInto
			return err
		})
		switch {
		case errors.Is(err, errEngineDown), errors.Is(err, ssh.ErrUnreachable) && l.process.fault.LosesReply:
			return
		case err == nil && r.Header.Get("Upgrade") != "":
			_, _ = io.WriteString(conn, "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n")
			if loadsInto != nil {
				dump, _ := io.ReadAll(reader) // a lost connection ends the input, too
				unlock := l.process.cluster.lock()
				l.process.cluster.loadDump(loadsInto, string(dump))
				unlock()
			}
			go func() { _, _ = io.Copy(io.Discard, reader) }()
			_, _ = conn.Write(body)
			return
		}
		if _, err := conn.Write(response(incoming, body, err)); err != nil {
			return
		}
	}
}

func response(to *http.Request, body []byte, err error) []byte {
	r := http.Response{StatusCode: http.StatusOK, ProtoMajor: 1, ProtoMinor: 1, Request: to,
		Header: http.Header{"Api-Version": {apiVersion}, "Content-Type": {"application/json"}}}
	if err != nil {
		r.StatusCode, body = http.StatusInternalServerError, mustGet(json.Marshal(map[string]string{"message": err.Error()}))
	}
	if refusal, ok := errors.AsType[*apiError](err); ok {
		r.StatusCode = refusal.status
	}
	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	var encoded bytes.Buffer
	must(r.Write(&encoded))
	return encoded.Bytes()
}
