package keepalive

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

const roundTrip = time.Second

// daemon answers each request with its path, one round trip after it has arrived.
type daemon struct {
	mu       sync.Mutex
	requests []string
	conns    []net.Conn
	// dropsAt is a path at which it closes the connection, once.
	dropsAt  string
	sessions chan struct{}
}

func newDaemon(t *testing.T) (*daemon, *Pool, *http.Client) {
	d, pool := &daemon{sessions: make(chan struct{}, guaranteedConnections)}, new(Pool)
	t.Cleanup(func() {
		d.restart()
		time.Sleep(time.Hour) // simulated; lets the delayed answers end
	})
	return d, pool, &http.Client{Transport: (&Transport{Pool: pool, Dial: d.dial}).HTTP()}
}

func (d *daemon) dial(ctx context.Context) (net.Conn, error) {
	select {
	case d.sessions <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	client, server := net.Pipe()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.conns = append(d.conns, server)
	go d.serve(server)
	return client, nil
}

func (d *daemon) serve(conn net.Conn) {
	answers := make(chan func(), 100)
	defer func() { close(answers); <-d.sessions }()
	go func() {
		for answer := range answers {
			answer()
		}
	}()
	for reader := bufio.NewReader(conn); ; {
		req, err := http.ReadRequest(reader)
		if err != nil {
			return
		}
		_, _ = io.Copy(io.Discard, req.Body)
		path, due := req.URL.Path, time.Now().Add(roundTrip)
		d.mu.Lock()
		d.requests = append(d.requests, req.Method+" "+path)
		drops := path == d.dropsAt
		if drops {
			d.dropsAt = ""
		}
		d.mu.Unlock()
		answers <- func() {
			if time.Sleep(time.Until(due)); drops {
				_ = conn.Close()
			}
			_, _ = fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(path), path)
		}
	}
}

func (d *daemon) restart() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, conn := range d.conns {
		_ = conn.Close()
	}
}

func send(ctx context.Context, client *http.Client, method, path string, body io.Reader) error {
	req, err := http.NewRequestWithContext(ctx, method, "http://docker"+path, body)
	if err != nil {
		return err
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err == nil && string(answer) != path {
		err = fmt.Errorf("%s got the answer of %s", path, answer)
	}
	return err
}

// steps returns a step for each request, such as "GET /info". Those that succeed are appended to done.
func steps(client *http.Client, done *[]string, requests ...string) (list []func(context.Context) error) {
	for _, request := range requests {
		list = append(list, func(ctx context.Context) error {
			method, path, _ := strings.Cut(request, " ")
			err := send(ctx, client, method, path, nil)
			if err == nil {
				*done = append(*done, request)
			}
			return err
		})
	}
	return list
}

func TestNestedQueriesTakeOneTripAndKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _, client := newDaemon(t)
		want := []string{"GET /info", "GET /swarm", "GET /v1.41/nodes", "GET /containers/json"}
		var done []string
		all, begin := steps(client, &done, want...), time.Now()
		inner := func(ctx context.Context) error { return Pipeline(ctx, all[1:3]...) }
		if err := Pipeline(t.Context(), all[0], inner, all[3]); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(done, want) || !slices.Equal(d.requests, want) || time.Since(begin) != roundTrip {
			t.Errorf("after %v, the daemon got %q, and the steps ended as %q", time.Since(begin), d.requests, done)
		}
	})
}

func TestNothingIsChangedOrAnsweredAfterAFailedStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _, client := newDaemon(t)
		wrongSwarm := errors.New("another swarm")
		check := func(ctx context.Context) error {
			return errors.Join(send(ctx, client, http.MethodGet, "/info", nil), wrongSwarm)
		}
		var done []string
		later := steps(client, &done, "GET /services", "POST /swarm/leave", "DELETE /volumes/a", "GET /images/get")
		cleansUp := func(ctx context.Context) error {
			return Pipeline(context.WithoutCancel(ctx), steps(client, &done, "DELETE /networks/a")...)
		}
		err := Pipeline(t.Context(), append([]func(context.Context) error{check, cleansUp}, later...)...)
		if !errors.Is(err, wrongSwarm) || len(done) > 0 || !slices.Equal(d.requests, []string{"GET /info", "GET /services"}) {
			t.Errorf("got %v; the daemon got %q, and %q ended well", err, d.requests, done)
		}
	})
}

func TestOnlyReadsAreRepeated(t *testing.T) {
	for request, wantSent := range map[string]int{"GET /info": 2, "POST /swarm/leave": 1} {
		synctest.Test(t, func(t *testing.T) {
			d, _, client := newDaemon(t)
			var done []string
			both := steps(client, &done, "GET /swarm", request)
			_ = both[0](t.Context())
			_, d.dropsAt, _ = strings.Cut(request, " ")
			err := both[1](t.Context())
			if sent := len(d.requests) - 1; sent != wantSent || (err == nil) != (wantSent > 1) {
				t.Errorf("%s was sent %d times, and gave %v", request, sent, err)
			}
		})
	}
}

func TestAPipelineContinuesOnAnotherConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _, client := newDaemon(t)
		d.dropsAt = "/nodes"
		var done []string
		err := Pipeline(t.Context(), steps(client, &done, "GET /info", "GET /nodes", "GET /tasks")...)
		if err != nil || len(done) != 3 {
			t.Errorf("got %v after %q", err, done)
		}
	})
}

func TestARestartEndsTheConnectionAndTheVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, pool, client := newDaemon(t)
		post := func() {
			if err := send(t.Context(), client, http.MethodPost, "/swarm/update", strings.NewReader("{}")); err != nil {
				t.Fatal(err)
			}
		}
		post()
		pool.SetAPIVersion("1.41")
		if post(); len(d.conns) != 1 || pool.APIVersion() != "1.41" {
			t.Errorf("%d connections, version %q", len(d.conns), pool.APIVersion())
		}
		d.restart()
		synctest.Wait()
		if post(); len(d.conns) != 2 || pool.APIVersion() != "" {
			t.Errorf("after the restart: %d connections, version %q", len(d.conns), pool.APIVersion())
		}
	})
}

func TestIdleConnectionsGiveWayWhereSessionsAreFew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, client := newDaemon(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for _, body := range []io.Reader{nil, io.MultiReader()} { // an upload needs a connection of its own
			var calls sync.WaitGroup
			for range 3 * guaranteedConnections {
				calls.Go(func() {
					if err := send(ctx, client, http.MethodPost, "/images/load", body); err != nil {
						t.Error(err)
					}
				})
			}
			calls.Wait()
		}
	})
}

func TestACancelledRequestLeavesNoAnswerForTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, client := newDaemon(t)
		ctx, cancel := context.WithTimeout(t.Context(), roundTrip/2)
		defer cancel()
		var done []string
		if err := Pipeline(ctx, steps(client, &done, "GET /info", "GET /swarm")...); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
		if err := send(t.Context(), client, http.MethodGet, "/nodes", nil); err != nil {
			t.Error(err)
		}
	})
}

func TestPooledUploadsShareOneConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, pool, _ := newDaemon(t)
		client := &http.Client{Transport: (&Transport{Pool: pool, Dial: d.dial, PoolsUploads: true}).HTTP()}
		upload := func(body io.Reader) error {
			return send(t.Context(), client, http.MethodPost, "/images/load", io.MultiReader(strings.NewReader("layer"), body))
		}
		if err := errors.Join(upload(http.NoBody), upload(http.NoBody)); err != nil || len(d.conns) != 1 {
			t.Errorf("two uploads have used %d connections: %v", len(d.conns), err)
		}
		if err := upload(iotest.ErrReader(errors.New("damaged"))); err == nil || pool.HasIdle() {
			t.Errorf("a truncated upload ends with %v, and its connection is kept: %t", err, pool.HasIdle())
		}
	})
}
