package gcs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// googleObjects answers as Google Cloud Storage's JSON interface does, with two entries a page, and
// keeps of each part of an upload only whole steps of 256 KiB less than it was sent.
type googleObjects struct {
	mu      sync.Mutex
	objects map[string][]byte
	made    map[string]int64 // generations
	uploads map[string][]byte
	before  func(*http.Request) // sees each request first
}

// atGoogle gives a store at such a server.
func atGoogle(t *testing.T, before func(*http.Request)) store.Store {
	t.Helper()
	server := httptest.NewServer(&googleObjects{objects: map[string][]byte{}, made: map[string]int64{}, uploads: map[string][]byte{}, before: before})
	t.Cleanup(server.Close)
	t.Setenv("STORAGE_EMULATOR_HOST", strings.TrimPrefix(server.URL, "http://"))
	s := Open(storetest.At(t, "gs://bucket/a../place"))
	return s
}

func googleSays(w http.ResponseWriter, status int, reason string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, `{"error": {"code": %d, "message": "as it is", "errors": [{"reason": %q}]}}`, status, reason)
}

func (g *googleObjects) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	body, err := io.ReadAll(q.Body)
	if g.before != nil {
		g.before(q)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	query := q.URL.Query()
	key, ofObject := strings.CutPrefix(q.URL.Path, "/storage/v1/b/bucket/o/")
	data, there := g.objects[key]
	switch {
	case err != nil:
	case strings.Contains(q.URL.Path+query.Get("name"), "../"):
		googleSays(w, http.StatusBadRequest, "invalid")
	case strings.HasPrefix(q.URL.Path, "/upload/"):
		g.begin(w, q, body)
	case strings.HasPrefix(q.URL.Path, "/part/"):
		g.part(w, q, body)
	case !ofObject:
		g.list(w, query.Get("prefix"), query.Get("delimiter"), query.Get("pageToken"))
	case !there:
		googleSays(w, http.StatusNotFound, "notFound")
	case q.Method == http.MethodDelete:
		delete(g.objects, key)
		w.WriteHeader(http.StatusNoContent)
	default:
		w.Header().Set("X-Goog-Generation", fmt.Sprint(g.made[key]))
		http.ServeContent(w, q, "", time.Time{}, bytes.NewReader(data))
	}
}

func (g *googleObjects) begin(w http.ResponseWriter, q *http.Request, body []byte) {
	name := q.URL.Query().Get("name")
	switch _, there := g.objects[name]; {
	case there && q.URL.Query().Get("ifGenerationMatch") == "0":
		googleSays(w, http.StatusPreconditionFailed, "conditionNotMet")
	case q.URL.Query().Get("uploadType") == "resumable":
		g.uploads[name] = nil
		w.Header().Set("Location", "http://"+q.Host+"/part/"+name)
	default:
		g.keep(name, body)
		fmt.Fprint(w, "{}")
	}
}

func (g *googleObjects) keep(name string, content []byte) {
	g.objects[name], g.made[name] = content, g.made[name]+1
}

func (g *googleObjects) part(w http.ResponseWriter, q *http.Request, body []byte) {
	name := strings.TrimPrefix(q.URL.Path, "/part/")
	held := g.uploads[name]
	span, total, _ := strings.Cut(strings.TrimPrefix(q.Header.Get("Content-Range"), "bytes "), "/")
	if span != "*" && !strings.HasPrefix(span, strconv.Itoa(len(held))+"-") {
		googleSays(w, http.StatusServiceUnavailable, "it has another part than "+span)
		return
	}
	if total == "*" && len(body) > googleStep {
		body = body[:len(body)-googleStep]
	}
	held = append(held, body...)
	g.uploads[name] = held
	if total == strconv.Itoa(len(held)) {
		g.keep(name, held)
		fmt.Fprint(w, "{}")
		return
	}
	if len(held) > 0 {
		w.Header().Set("Range", fmt.Sprintf("bytes=0-%d", len(held)-1))
	}
	w.WriteHeader(http.StatusPermanentRedirect)
}

func (g *googleObjects) list(w http.ResponseWriter, prefix, delimiter, after string) {
	const most = 2
	found := map[string]map[string]string{}
	for name, content := range g.objects {
		rest, ok := strings.CutPrefix(name, prefix)
		if i := strings.Index(rest, delimiter); ok && delimiter != "" && i >= 0 {
			found[prefix+rest[:i+1]] = nil
		} else if ok {
			found[name] = map[string]string{"name": name, "size": strconv.Itoa(len(content)), "updated": time.Now().UTC().Format(time.RFC3339)}
		}
	}
	listing := struct {
		Kind          string              `json:"kind"`
		Prefixes      []string            `json:"prefixes,omitempty"`
		Items         []map[string]string `json:"items,omitempty"`
		NextPageToken string              `json:"nextPageToken,omitempty"`
	}{Kind: "storage#objects"}
	var names []string
	for name := range found {
		if name > after {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for i, name := range names {
		if i == most {
			listing.NextPageToken = names[i-1]
			break
		}
		if found[name] == nil {
			listing.Prefixes = append(listing.Prefixes, name)
		} else {
			listing.Items = append(listing.Items, found[name])
		}
	}
	_ = json.NewEncoder(w).Encode(listing)
}
