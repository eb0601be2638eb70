package packs

import (
	"context"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// reachPatience is how long a connection to the storage may take. A firewall often drops it in silence.
	reachPatience = 5 * time.Second
	// storageSilence is how long the storage may send nothing.
	storageSilence = 20 * time.Second
	// window is how many bytes of one answer may be under way from requeen.
	window     = 4<<20 - 1
	bufferSize = 256 << 10
)

// silent drops the log of a connection that has ended: restic's end says why.
var silent = log.New(io.Discard, "", 0)

var buffers = sync.Pool{New: func() any { return new([bufferSize]byte) }}

// proxy answers restic.
type proxy struct {
	secret           string // other users of the host don't know it
	requeen, storage *http.Transport
	trust            sync.Once // completes storage before its first use

	hasLinkFailed atomic.Bool  // from then on all bytes come from requeen
	unreported    atomic.Int64 // bytes that were fetched by links
}

func newProxy(conn *pipeConn, secret string) *proxy {
	requeen := &http.Transport{DialContext: conn.dial, Protocols: new(http.Protocols), DisableCompression: true, MaxConnsPerHost: 1,
		HTTP2: &http.HTTP2Config{MaxReadFrameSize: bufferSize, MaxReceiveBufferPerStream: window}}
	requeen.Protocols.SetUnencryptedHTTP2(true)
	storage := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: reachPatience}).DialContext,
		TLSHandshakeTimeout: reachPatience, DisableCompression: true, MaxIdleConnsPerHost: 16}
	return &proxy{secret: secret, requeen: requeen, storage: storage}
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, secret, _ := r.BasicAuth()
	if isRead := r.Method == http.MethodGet || r.Method == http.MethodHead; !isRead || subtle.ConstantTimeCompare([]byte(secret), []byte(p.secret)) != 1 {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	if p.answer(w, r) != nil {
		panic(http.ErrAbortHandler) // a part of the answer may have been sent
	}
}

func (p *proxy) answer(w http.ResponseWriter, r *http.Request) error {
	var first, last int64
	_, noRange := fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-%d", &first, &last)
	answer, err := p.ask(r, r.Header.Get("Range"), noRange == nil && !p.hasLinkFailed.Load())
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	if answer.StatusCode != http.StatusTemporaryRedirect {
		for _, name := range []string{"Content-Length", "Content-Range", "Content-Type"} {
			w.Header()[name] = answer.Header[name]
		}
		w.WriteHeader(answer.StatusCode)
		return copyAll(w, answer.Body)
	}
	w.Header().Set("Content-Length", fmt.Sprint(last-first+1))
	w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/*", first, last))
	w.WriteHeader(http.StatusPartialContent)
	sent, err := p.fetch(r.Context(), w, answer.Header.Get("Location"), first, last)
	if first += sent; err != nil || first > last {
		return err
	}
	p.hasLinkFailed.Store(true)
	rest, err := p.ask(r, byteRange(first, last), false)
	if err != nil {
		return err
	}
	defer func() { _ = rest.Body.Close() }()
	if rest.ContentLength != last-first+1 {
		return errors.New("requeen has refused the rest")
	}
	return copyAll(w, rest.Body)
}

func byteRange(first, last int64) string { return fmt.Sprintf("bytes=%d-%d", first, last) }

// ask passes a request of restic's on to requeen.
func (p *proxy) ask(r *http.Request, bytes string, takesLink bool) (*http.Response, error) {
	q, err := http.NewRequestWithContext(r.Context(), r.Method, "http://requeen"+r.URL.EscapedPath(), nil)
	if err != nil {
		return nil, err
	}
	if bytes != "" {
		q.Header.Set("Range", bytes)
	}
	if takesLink {
		q.Header.Set(LinkHeader, "1")
	}
	return p.requeen.RoundTrip(q)
}

// fetch copies a range from a link as far as the storage sends it, and returns how many bytes that were. Only a failure of
// restic's connection is an error.
func (p *proxy) fetch(ctx context.Context, to io.Writer, link string, first, last int64) (sent int64, _ error) {
	fetching, cancel := context.WithCancel(ctx)
	defer cancel()
	quiet := time.AfterFunc(storageSilence, cancel)
	defer quiet.Stop()
	body, isOpen := p.open(fetching, link, first, last)
	if !isOpen {
		return 0, ctx.Err()
	}
	defer func() { _ = body.Close() }()
	buffer, _ := buffers.Get().(*[bufferSize]byte)
	defer buffers.Put(buffer)
	for {
		n, ended := body.Read(buffer[:])
		quiet.Stop() // restic may be slow
		if _, err := to.Write(buffer[:n]); err != nil {
			return sent, err
		}
		p.unreported.Add(int64(n))
		if sent += int64(n); ended != nil {
			return sent, ctx.Err()
		}
		quiet.Reset(storageSilence)
	}
}

// open returns the bytes of a range, unless the storage fails or answers with others.
func (p *proxy) open(ctx context.Context, link string, first, last int64) (_ io.ReadCloser, isOpen bool) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, link, nil)
	if err != nil {
		return nil, false
	}
	q.Header.Set("Range", byteRange(first, last))
	p.trust.Do(func() {
		p.storage.TLSClientConfig = &tls.Config{RootCAs: p.authorities(ctx), MinVersion: tls.VersionTLS12}
	})
	answer, err := p.storage.RoundTrip(q)
	if err != nil {
		return nil, false
	}
	var from int64
	_, noRange := fmt.Sscanf(answer.Header.Get("Content-Range"), "bytes %d-", &from)
	if isRange := answer.StatusCode == http.StatusPartialContent && noRange == nil; !isRange || from != first || answer.ContentLength != last-first+1 {
		_ = answer.Body.Close()
		return nil, false
	}
	return answer.Body, true
}

// authorities returns the certificate authorities of the host, with those that requeen trusts for the storage.
func (p *proxy) authorities(ctx context.Context) *x509.CertPool {
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://requeen"+AuthoritiesPath, nil)
	if err != nil {
		return pool
	}
	if answer, err := p.requeen.RoundTrip(q); err == nil {
		bundle, _ := io.ReadAll(answer.Body) // without them a link fails, and requeen sends the data
		_ = answer.Body.Close()
		pool.AppendCertsFromPEM(bundle)
	}
	return pool
}

func copyAll(to io.Writer, from io.Reader) error {
	buffer, _ := buffers.Get().(*[bufferSize]byte)
	defer buffers.Put(buffer)
	_, err := io.CopyBuffer(struct{ io.Writer }{to}, from, buffer[:])
	return err
}

func (p *proxy) reportUntilDone(ctx context.Context) {
	for tick := time.Tick(time.Second / 2); ; p.report(ctx) {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}

// report lets requeen's progress count the bytes that have not passed through it.
func (p *proxy) report(ctx context.Context) {
	bytes := p.unreported.Swap(0)
	if bytes == 0 {
		return
	}
	if q, err := http.NewRequestWithContext(ctx, http.MethodPost, fmt.Sprintf("http://requeen%s?bytes=%d", FetchedPath, bytes), nil); err == nil {
		if answer, err := p.requeen.RoundTrip(q); err == nil {
			_ = answer.Body.Close()
		}
	}
}
