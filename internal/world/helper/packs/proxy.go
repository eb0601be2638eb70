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
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// storageConnectTimeout limits the time to connect to the storage, because firewalls often drop packets silently.
	storageConnectTimeout = 5 * time.Second
	// storageIdleTimeout is how long the storage may send no data before a download from it is abandoned.
	storageIdleTimeout = 20 * time.Second
	// http2StreamWindowBytes is the HTTP/2 flow control window: the number of bytes of one response that may be in flight
	// from requeen.
	http2StreamWindowBytes = 4<<20 - 1
	bufferSize             = 256 << 10
	requeenURL             = "http://requeen"
)

// discardLogger discards the HTTP server's messages about closed connections, because restic's own error gives the
// cause.
var discardLogger = log.New(io.Discard, "", 0)

var buffers = sync.Pool{New: func() any { return new([bufferSize]byte) }}

// proxy is the local HTTP handler that answers restic's requests, by itself, through requeen or from the storage.
type proxy struct {
	resticAuthPassword string // resticAuthPassword is restic's password for the proxy, which keeps the host's other users out.
	requeenTransport   *http.Transport
	storageTransport   *http.Transport
	storageTLSOnce     sync.Once // storageTLSOnce sets up TLS for the storage before the first request.

	// hasSignedURLFailed is set once a signed URL fails. All data then come from requeen.
	hasSignedURLFailed atomic.Bool
	// unreportedBytes counts the bytes from signed URLs that requeen does not know of yet.
	unreportedBytes atomic.Int64

	opening openingAnswers
	locks   Locks
	held    heldUploads
}

func newProxy(conn *pipeConn, secret string) *proxy {
	requeen := &http.Transport{
		DialContext:        conn.dial,
		Protocols:          new(http.Protocols),
		DisableCompression: true,
		MaxConnsPerHost:    1,
		HTTP2:              &http.HTTP2Config{MaxReadFrameSize: bufferSize, MaxReceiveBufferPerStream: http2StreamWindowBytes},
	}
	requeen.Protocols.SetUnencryptedHTTP2(true)
	storage := &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: storageConnectTimeout}).DialContext,
		TLSHandshakeTimeout: storageConnectTimeout,
		DisableCompression:  true,
		MaxIdleConnsPerHost: 16,
	}
	return &proxy{resticAuthPassword: secret, requeenTransport: requeen, storageTransport: storage}
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, secret, _ := r.BasicAuth()
	lockID, isLock := strings.CutPrefix(r.URL.Path, "/locks/")
	var err error
	switch {
	case subtle.ConstantTimeCompare([]byte(secret), []byte(p.resticAuthPassword)) != 1:
		w.WriteHeader(http.StatusForbidden)
	case isLock:
		p.locks.Serve(w, r, lockID)
	case r.Method == http.MethodPost:
		err = p.upload(w, r)
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		w.WriteHeader(http.StatusForbidden)
	case !p.opening.serve(w, r):
		if err = p.sendHeld(r.Context()); err == nil {
			err = p.respond(w, r)
		}
	}
	if err != nil {
		panic(http.ErrAbortHandler) // Part of the response may already have been sent.
	}
}

func (p *proxy) sendToRequeen(ctx context.Context, method, path string, body io.Reader) (*http.Response, error) {
	q, err := http.NewRequestWithContext(ctx, method, requeenURL+path, body)
	if err != nil {
		return nil, err
	}
	return p.requeenTransport.RoundTrip(q)
}

// respond writes the response to one of restic's requests. If requeen redirects to a signed URL, respond downloads the
// range from the storage, and requests from requeen whatever the storage fails to send.
func (p *proxy) respond(w http.ResponseWriter, r *http.Request) error {
	var first, last int64
	_, rangeErr := fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-%d", &first, &last)
	answer, err := p.forwardToRequeen(r, r.Header.Get("Range"), rangeErr == nil && !p.hasSignedURLFailed.Load())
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
	sent, err := p.copyFromSignedURL(r.Context(), w, answer.Header.Get("Location"), first, last)
	first += sent
	if err != nil || first > last {
		return err
	}
	p.hasSignedURLFailed.Store(true)
	rest, err := p.forwardToRequeen(r, formatRangeHeader(first, last), false)
	if err != nil {
		return err
	}
	defer func() { _ = rest.Body.Close() }()
	if rest.ContentLength != last-first+1 {
		return errors.New("requeen has refused the rest")
	}
	return copyAll(w, rest.Body)
}

func formatRangeHeader(first, last int64) string { return fmt.Sprintf("bytes=%d-%d", first, last) }

// forwardToRequeen forwards one of restic's requests to requeen, with the given Range header. If acceptsSignedURL is
// set, requeen may answer with a signed URL.
func (p *proxy) forwardToRequeen(r *http.Request, rangeHeader string, acceptsSignedURL bool) (*http.Response, error) {
	q, err := http.NewRequestWithContext(r.Context(), r.Method, requeenURL+r.URL.EscapedPath(), nil)
	if err != nil {
		return nil, err
	}
	if rangeHeader != "" {
		q.Header.Set("Range", rangeHeader)
	}
	if acceptsSignedURL {
		q.Header.Set(RequestSignedURLHeader, "1")
	}
	return p.requeenTransport.RoundTrip(q)
}

// copyFromSignedURL copies a byte range from a signed URL for as long as the storage sends data, and returns the number
// of bytes copied. It returns an error only if the connection to restic fails.
func (p *proxy) copyFromSignedURL(
	ctx context.Context, to io.Writer, signedURL string, first, last int64,
) (sent int64, _ error) {
	fetching, cancel := context.WithCancel(ctx)
	defer cancel()
	idleTimer := time.AfterFunc(storageIdleTimeout, cancel)
	defer idleTimer.Stop()
	body, isOpen := p.openSignedURL(fetching, signedURL, first, last)
	if !isOpen {
		return 0, ctx.Err()
	}
	defer func() { _ = body.Close() }()
	buffer, _ := buffers.Get().(*[bufferSize]byte)
	defer buffers.Put(buffer)
	for {
		n, readErr := body.Read(buffer[:])
		idleTimer.Stop() // A slow restic must not count against the storage.
		if _, err := to.Write(buffer[:n]); err != nil {
			return sent, err
		}
		p.unreportedBytes.Add(int64(n))
		sent += int64(n)
		if readErr != nil {
			return sent, ctx.Err()
		}
		idleTimer.Reset(storageIdleTimeout)
	}
}

// openSignedURL requests a byte range from a signed URL, and returns the response body. isOpen is false if the storage
// fails or answers with a different range.
func (p *proxy) openSignedURL(ctx context.Context, signedURL string, first, last int64) (_ io.ReadCloser, isOpen bool) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, signedURL, nil)
	if err != nil {
		return nil, false
	}
	q.Header.Set("Range", formatRangeHeader(first, last))
	p.storageTLSOnce.Do(func() {
		p.storageTransport.TLSClientConfig = &tls.Config{
			RootCAs: p.certificateAuthorities(ctx), MinVersion: tls.VersionTLS12,
		}
	})
	answer, err := p.storageTransport.RoundTrip(q)
	if err != nil {
		return nil, false
	}
	if !containsExactRange(answer, first, last) {
		_ = answer.Body.Close()
		return nil, false
	}
	return answer.Body, true
}

// containsExactRange reports whether a response holds exactly the bytes from first to last.
func containsExactRange(response *http.Response, first, last int64) bool {
	var from int64
	_, rangeErr := fmt.Sscanf(response.Header.Get("Content-Range"), "bytes %d-", &from)
	if response.StatusCode != http.StatusPartialContent || rangeErr != nil {
		return false
	}
	return from == first && response.ContentLength == last-first+1
}

// certificateAuthorities returns the host's certificate authorities, plus the ones that requeen trusts for the storage.
func (p *proxy) certificateAuthorities(ctx context.Context) *x509.CertPool {
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	if answer, err := p.sendToRequeen(ctx, http.MethodGet, CACertificatesEndpoint, nil); err == nil {
		// If the certificates can't be read, the signed URL fails, and requeen sends the data itself.
		bundle, _ := io.ReadAll(answer.Body)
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

func (p *proxy) reportProgressUntilDone(ctx context.Context) {
	for tick := time.Tick(time.Second / 2); ; p.reportFetchedBytes(ctx) {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}

// reportFetchedBytes sends requeen the number of bytes that were fetched directly from the storage since the last
// report, so that the progress display includes them.
func (p *proxy) reportFetchedBytes(ctx context.Context) {
	bytes := p.unreportedBytes.Swap(0)
	if bytes == 0 {
		return
	}
	report := fmt.Sprintf("%s?bytes=%d", ProgressReportEndpoint, bytes)
	if answer, err := p.sendToRequeen(ctx, http.MethodPost, report, nil); err == nil {
		_ = answer.Body.Close()
	}
}
