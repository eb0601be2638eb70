package packs

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"io"
	"net/http"
	"path"
	"sync"
)

const (
	// UploadsEndpoint takes a list of Upload in the gob format, and stores the files in that order.
	UploadsEndpoint = "/uploads"
	// MaxHeldBytes limits the total size of the files that are sent together.
	MaxHeldBytes = 1 << 20
)

// Upload is a file that restic has posted to a path.
type Upload struct {
	Path    string
	Content []byte
}

// heldUploads are small files that restic takes for stored, and that go to requeen with the next request. restic posts
// the snapshot last, and that request is answered only once requeen has accepted all files.
type heldUploads struct {
	mu    sync.Mutex // It is held while the files are sent, so that no later request overtakes them.
	files []Upload
	bytes int64
}

var errUploadRefused = errors.New("requeen has refused an upload")

// upload handles restic's request to store a file.
func (p *proxy) upload(w http.ResponseWriter, r *http.Request) error {
	dir, _ := path.Split(r.URL.Path)
	p.opening.forgetListing(dir)
	if r.ContentLength < 0 || r.ContentLength > MaxHeldBytes {
		return p.forwardUpload(w, r)
	}
	content, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	p.held.mu.Lock()
	defer p.held.mu.Unlock()
	if p.held.bytes+r.ContentLength > MaxHeldBytes {
		if err := p.sendHeldLocked(r.Context()); err != nil {
			return err
		}
	}
	p.held.files = append(p.held.files, Upload{r.URL.Path, content})
	p.held.bytes += r.ContentLength
	if dir == "/snapshots/" {
		return p.sendHeldLocked(r.Context())
	}
	return nil
}

func (p *proxy) forwardUpload(w http.ResponseWriter, r *http.Request) error {
	if err := p.sendHeld(r.Context()); err != nil {
		return err
	}
	q, err := http.NewRequestWithContext(r.Context(), http.MethodPost, requeenURL+r.URL.EscapedPath(), r.Body)
	if err != nil {
		return err
	}
	q.ContentLength = r.ContentLength
	answer, err := p.requeenTransport.RoundTrip(q)
	if err != nil {
		return err
	}
	w.WriteHeader(answer.StatusCode)
	return answer.Body.Close()
}

func (p *proxy) sendHeld(ctx context.Context) error {
	p.held.mu.Lock()
	defer p.held.mu.Unlock()
	return p.sendHeldLocked(ctx)
}

// sendHeldLocked keeps the files after a failure, so that every later request fails too or sends them again.
func (p *proxy) sendHeldLocked(ctx context.Context) error {
	if len(p.held.files) == 0 {
		return nil
	}
	var body bytes.Buffer
	if err := gob.NewEncoder(&body).Encode(p.held.files); err != nil {
		return err
	}
	answer, err := p.sendToRequeen(ctx, http.MethodPost, UploadsEndpoint, &body)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	if answer.StatusCode != http.StatusOK {
		return errUploadRefused
	}
	p.held.files, p.held.bytes = nil, 0
	return nil
}
