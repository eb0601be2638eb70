package packs

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"sync"
	"time"
)

const (
	// maxLocks and maxLockBytes limit the memory that the locks of one restic process can use.
	maxLocks     = 16
	maxLockBytes = 64 << 10

	listingContentType = "application/vnd.x.restic.rest.v2"
)

// FileEntry is the name and the size of a repository file, as restic's REST protocol lists them.
type FileEntry struct {
	Name string `json:"name"`
	Size int64  `json:"size"`
}

// WriteListing responds with the files of a directory.
func WriteListing(w http.ResponseWriter, list []FileEntry) {
	w.Header().Set("Content-Type", listingContentType)
	_ = json.NewEncoder(w).Encode(append([]FileEntry{}, list...)) // restic notices a truncated list
}

// Locks keeps the locks of one restic process in memory. They exclude nobody, because requeen's own lock does.
type Locks struct {
	mu          sync.Mutex
	contentByID map[string][]byte
}

// Serve handles a request to add, read or remove the lock with an ID, or to list the locks if id is "".
func (l *Locks) Serve(w http.ResponseWriter, r *http.Request, id string) {
	body, _ := io.ReadAll(io.LimitReader(r.Body, maxLockBytes))
	l.mu.Lock()
	defer l.mu.Unlock()
	held, isHeld := l.contentByID[id]
	switch {
	case id == "":
		var list []FileEntry
		for name, content := range l.contentByID {
			list = append(list, FileEntry{name, int64(len(content))})
		}
		WriteListing(w, list)
	case r.Method == http.MethodPost && len(l.contentByID) < maxLocks:
		if l.contentByID == nil {
			l.contentByID = map[string][]byte{}
		}
		l.contentByID[id] = body
	case !isHeld:
		w.WriteHeader(http.StatusNotFound)
	case r.Method == http.MethodDelete:
		delete(l.contentByID, id)
	default:
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(held))
	}
}
