package packs

import (
	"bytes"
	"context"
	"encoding/gob"
	"net/http"
	"sync"
	"time"
)

// OpeningEndpoint returns an Opening in the gob format.
const OpeningEndpoint = "/opening"

// Opening holds the answers to the requests with which restic opens a repository, by their paths. restic makes these
// requests one at a time. Any answer may be missing.
type Opening struct {
	Listings map[string][]FileEntry
	Files    map[string][]byte
}

// openingAnswers answers restic's requests from an Opening.
type openingAnswers struct {
	mu sync.Mutex // It is held while the Opening is fetched.
	Opening
}

// fetchOpening begins to fetch the Opening. Without it every request is forwarded, and requeen reports what is wrong.
func (p *proxy) fetchOpening(ctx context.Context) {
	p.opening.mu.Lock()
	go func() {
		defer p.opening.mu.Unlock()
		answer, err := p.sendToRequeen(ctx, http.MethodGet, OpeningEndpoint, nil)
		if err != nil {
			return
		}
		defer func() { _ = answer.Body.Close() }()
		var fetched Opening
		if gob.NewDecoder(answer.Body).Decode(&fetched) == nil {
			p.opening.Opening = fetched
		}
	}()
}

// serve answers a request to read, and reports whether it could.
func (o *openingAnswers) serve(w http.ResponseWriter, r *http.Request) bool {
	o.mu.Lock()
	list, isListing := o.Listings[r.URL.Path]
	content, isFile := o.Files[r.URL.Path]
	o.mu.Unlock()
	if isListing {
		WriteListing(w, list)
	} else if isFile {
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
	}
	return isListing || isFile
}

// forgetListing drops the listing of a directory to which restic adds a file.
func (o *openingAnswers) forgetListing(dir string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.Listings, dir)
}
