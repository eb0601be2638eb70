package restic

import (
	"bytes"
	"context"
	"encoding/gob"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"sync"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/world/helper/packs"
)

// maxOpeningBytesPerDirectory limits the index files, and the packs, that a host gets without asking for them. Its
// cache has most of them already.
const maxOpeningBytesPerDirectory = 256 << 10

// sendOpening responds with the answers to restic's first requests. It leaves out what can't be read, and restic's own
// request for that then reports the failure.
func (s *server) sendOpening(ctx context.Context, w http.ResponseWriter) {
	opening := packs.Opening{Listings: map[string][]fileEntry{}, Files: map[string][]byte{}}
	var mu sync.Mutex
	addFile := func(name string, content []byte, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err == nil && len(content) > 0 {
			opening.Files[name] = content
		}
	}
	addFiles := func(dir string, ids []string) {
		parallel.Each(ids, store.MaxConcurrentRequests, func(id string) {
			content, err := s.readVerifiedFile(ctx, dir, id)
			addFile("/"+dir+"/"+id, content, err)
		})
	}
	var reading sync.WaitGroup
	for _, dir := range []string{keysDir, indexDir, snapshotsDir} {
		reading.Go(func() {
			list, err := s.listVisibleFiles(ctx, dir)
			if err != nil {
				return
			}
			mu.Lock()
			opening.Listings["/"+dir+"/"] = list
			mu.Unlock()
			if dir == indexDir && totalSize(list) > maxOpeningBytesPerDirectory {
				list = s.indexesNewestFirst(ctx)
			}
			addFiles(dir, namesWithinOpeningLimit(list))
		})
	}
	reading.Go(func() {
		content, err := store.ReadAll(ctx, s.Store, s.Prefix+configFile, store.MaxMetadataObjectBytes)
		addFile("/"+configFile, content, err)
	})
	for _, snapshot := range lists.Filter(s.access.VisibleSnapshotIDs, IsID) {
		reading.Go(func() { addFiles(dataDir, namesWithinOpeningLimit(s.PreloadSnapshot(ctx, snapshot))) })
	}
	reading.Wait()
	_ = gob.NewEncoder(w).Encode(opening) // The host notices a truncated answer.
}

func (s *server) indexesNewestFirst(ctx context.Context) (list []fileEntry) {
	objects, _ := s.Store.List(ctx, s.Prefix+indexDir+"/")
	slices.SortFunc(objects, func(a, b store.Object) int { return b.Modified.Compare(a.Modified) })
	for _, o := range objects {
		if id := path.Base(o.Key); IsID(id) {
			list = append(list, fileEntry{Name: id, Size: o.Size})
		}
	}
	return list
}

// namesWithinOpeningLimit returns the names of the first files that fit into an opening.
func namesWithinOpeningLimit(files []fileEntry) (names []string) {
	left := int64(maxOpeningBytesPerDirectory)
	for _, f := range files {
		if left -= f.Size; left < 0 {
			break
		}
		names = append(names, f.Name)
	}
	return names
}

// addUploads stores the small files that a host has sent together.
func (s *server) addUploads(r *http.Request) error {
	var files []packs.Upload
	if err := gob.NewDecoder(io.LimitReader(r.Body, 2*packs.MaxHeldBytes)).Decode(&files); err != nil {
		return fmt.Errorf("the host's uploads can't be read: %w", err)
	}
	for _, f := range files {
		parts := requestPathPattern.FindStringSubmatch(f.Path)
		if parts == nil || !s.mayAdd(parts[2], parts[3]) {
			return fmt.Errorf("restic may not %s %s", http.MethodPost, f.Path)
		}
		if err := s.addFile(r.Context(), parts[2], parts[3], bytes.NewReader(f.Content), int64(len(f.Content))); err != nil {
			return err
		}
	}
	return nil
}
