package azure

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

func TestContract(t *testing.T) {
	storetest.Run(t, func(t *testing.T) store.Store {
		server := httptest.NewServer(&blobServer{blobs: map[string][]byte{}})
		t.Cleanup(server.Close)
		for name, value := range map[string]string{"KEY": "", "SAS_TOKEN": "", "CONNECTION_STRING": "BlobEndpoint=" + server.URL + "/acc;SharedAccessSignature=sv=1&sig=hush"} {
			t.Setenv("AZURE_STORAGE_"+name, value)
		}
		return Open(storetest.At(t, "azblob://container/place"))
	})
}

// blobServer answers as Azure Blob Storage does, for blobs of one block.
type blobServer struct {
	mu    sync.Mutex
	blobs map[string][]byte
}

func (s *blobServer) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	body, err := io.ReadAll(q.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	refuse := func(status int, code string) {
		w.Header().Set("x-ms-error-code", code)
		w.WriteHeader(status)
	}
	key, query := strings.TrimPrefix(q.URL.Path, "/acc/container/"), q.URL.Query()
	switch data, there := s.blobs[key]; {
	case err != nil:
	case query.Get("comp") == "list":
		s.list(w, query.Get("prefix"), query.Get("delimiter"))
	case q.Method == http.MethodPut && there && q.Header.Get("If-None-Match") == "*":
		refuse(http.StatusConflict, "BlobAlreadyExists")
	case q.Method == http.MethodPut:
		s.blobs[key] = body
		w.WriteHeader(http.StatusCreated)
	case !there:
		refuse(http.StatusNotFound, "BlobNotFound")
	case q.Method == http.MethodDelete:
		delete(s.blobs, key)
		w.WriteHeader(http.StatusAccepted)
	default:
		q.Header.Set("Range", q.Header.Get("x-ms-range"))
		http.ServeContent(w, q, "", time.Time{}, bytes.NewReader(data))
	}
}

func (s *blobServer) list(w http.ResponseWriter, prefix, delimiter string) {
	fmt.Fprint(w, "<EnumerationResults><Blobs>")
	told := map[string]bool{}
	for key, data := range s.blobs {
		rest, below := strings.CutPrefix(key, prefix)
		dir, _, deeper := strings.Cut(rest, "/")
		switch {
		case !below:
		case delimiter == "" || !deeper:
			fmt.Fprintf(w, "<Blob><Name>%s</Name><Properties><Content-Length>%d</Content-Length><Last-Modified>%s</Last-Modified></Properties></Blob>",
				key, len(data), time.Now().UTC().Format(http.TimeFormat))
		case !told[dir]:
			told[dir] = true
			fmt.Fprintf(w, "<BlobPrefix><Name>%s/</Name></BlobPrefix>", prefix+dir)
		}
	}
	fmt.Fprint(w, "</Blobs></EnumerationResults>")
}
