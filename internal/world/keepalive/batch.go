package keepalive

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net/http"
	"sync"
)

// query is a request that is sent in advance.
type query struct {
	transport *Transport
	request   *http.Request
	answered  chan struct{}
	response  *http.Response
	err       error
}

func (q *query) answer(response *http.Response, err error) {
	q.response, q.err = response, err
	close(q.answered)
}

func (q *query) await() (*http.Response, error) {
	ctx := q.request.Context()
	select {
	case <-q.answered:
	case <-ctx.Done():
	}
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	return q.response, q.err
}

// batch holds the queries of a pipeline, by daemon.
type batch struct {
	mu     sync.Mutex
	byPool map[*Pool][]*query
	isSent bool
}

// add returns nil if the batch has already been sent.
func (b *batch) add(t *Transport, req *http.Request) *query {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isSent {
		return nil
	}
	if b.byPool == nil {
		b.byPool = map[*Pool][]*query{}
	}
	q := &query{transport: t, request: req, answered: make(chan struct{})}
	b.byPool[t.Pool] = append(b.byPool[t.Pool], q)
	return q
}

// send sends each daemon its queries in the background. The returned function abandons those that are unanswered.
func (b *batch) send(ctx context.Context) (abandon func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.isSent = true
	ctx, cancel := context.WithCancel(ctx)
	for _, queries := range b.byPool {
		go sendTogether(ctx, queries)
	}
	b.byPool = nil // A connection keeps the context of its dial, which leads here. It must not keep the answers.
	return cancel
}

// sendTogether answers all queries. It continues on another connection if one has broken while it was idle, or ends
// after some answers.
func sendTogether(ctx context.Context, queries []*query) {
	for len(queries) > 0 {
		c, err := queries[0].transport.take(ctx)
		if err == nil {
			var answered int
			wasIdle := c.wasIdle()
			answered, err = c.exchangeAll(ctx, queries)
			if queries = queries[answered:]; mayRepeat(ctx, answered > 0 || wasIdle, err) {
				continue
			}
		}
		for _, q := range queries {
			q.answer(nil, causeOr(ctx, err))
		}
		return
	}
}

// exchangeAll writes all requests at once, and returns how many it has answered.
func (c *conn) exchangeAll(ctx context.Context, queries []*query) (answered int, err error) {
	keep := context.AfterFunc(ctx, func() { _ = c.Close() })
	defer keep()
	written := make(chan struct{})
	go func() { // A daemon that is not read from stops reading. After a failed write, the read fails too.
		defer close(written)
		requests := bufio.NewWriter(c)
		for _, q := range queries {
			_ = q.request.Write(requests)
		}
		_ = requests.Flush()
	}()
	for i, q := range queries {
		resp, err := c.readWholeResponse(q.request)
		if err != nil {
			c.fail()
			return i, err
		}
		if resp.Close {
			_ = c.Close()
			q.answer(resp, nil)
			return i + 1, nil
		}
		if isLast := i == len(queries)-1; isLast && keep() {
			<-written
			c.pool.put(c) // before the answer, so that the next request finds it
		}
		q.answer(resp, nil)
	}
	return len(queries), nil
}

func (c *conn) readWholeResponse(req *http.Request) (*http.Response, error) {
	resp, err := c.readResponse(req)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(resp.Body)
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, err
}
