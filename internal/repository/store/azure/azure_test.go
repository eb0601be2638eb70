package azure

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/object"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// The connection string is that of a shared access signature, which names no account.
func TestBlocksFitTheArchiveAtAzure(t *testing.T) {
	var mu sync.Mutex
	var largest int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		size, _ := io.Copy(io.Discard, q.Body)
		if q.URL.Query().Get("sig") != "hush" {
			t.Errorf("%s has no signature", q.URL)
		}
		mu.Lock()
		defer mu.Unlock()
		largest = max(largest, size)
		w.WriteHeader(http.StatusCreated)
	}))
	defer server.Close()
	for name, value := range map[string]string{"ACCOUNT": "", "KEY": "", "SAS_TOKEN": "", "CONNECTION_STRING": "BlobEndpoint=" + server.URL + "/acc;SharedAccessSignature=sv=1&sig=hush"} {
		t.Setenv("AZURE_STORAGE_"+name, value)
	}
	err := store.WriteAll(store.WithExactSize(ctx, 300<<30), Open(storetest.At(t, "azblob://container")), "prod/x", storetest.Content(3, 9<<20))
	if err != nil || largest != 8<<20 {
		t.Errorf("blocks of %d bytes: %v", largest, err)
	}
}

func TestUploadThatIsOutOfBlocks(t *testing.T) {
	err := Open(storetest.At(t, "azblob://c")).(*object.Store).Service.Explain(&azcore.ResponseError{StatusCode: 400, ErrorCode: "BlockListTooLong"})
	if remedy := repoerr.RemedyOf(err, ""); !strings.Contains(remedy, "part_size") {
		t.Errorf("%v: %s", err, remedy)
	}
}

// So it is at Azure.
func TestALineToAzureThatIsGoneForAMinute(t *testing.T) {
	defer func(d time.Duration) { object.Pause = d }(object.Pause)
	object.Pause = time.Millisecond
	whole := false
	drop := storetest.DropRequests(7, func(q *http.Request) bool { return q.URL.Query().Get("comp") == "block" })
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		_, _ = io.Copy(io.Discard, q.Body)
		drop(q)
		whole = whole || q.URL.Query().Get("comp") == "blocklist"
		w.WriteHeader(http.StatusCreated)
	}))
	defer server.Close()
	for name, value := range map[string]string{"ACCOUNT": "acc", "KEY": "aHVzaA==", "DOMAIN": strings.TrimPrefix(server.URL, "http://"), "PROTOCOL": "http",
		"IS_LOCAL_EMULATOR": "true", "SAS_TOKEN": "", "CONNECTION_STRING": ""} {
		t.Setenv("AZURE_STORAGE_"+name, value)
	}
	s := Open(storetest.At(t, "azblob://container"))
	defer s.Close()
	if err := store.WriteAll(ctx, s, "prod/x", storetest.Content(7, object.MinPartSize+1000)); err != nil || !whole {
		t.Errorf("storing: %v; whole: %v", err, whole)
	}
}

func TestMessageWithoutSignature(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, "\ufeff<Error><Code>AccountIsDisabled</Code><Message>No account for "+q.URL.Query().Get("sig")+".\nRequestId:1</Message></Error>")
	}))
	defer server.Close()
	for name, value := range map[string]string{"ACCOUNT": "", "KEY": "", "SAS_TOKEN": "", "CONNECTION_STRING": "BlobEndpoint=" + server.URL + "/acc;SharedAccessSignature=sv=1&sig=hush-hush"} {
		t.Setenv("AZURE_STORAGE_"+name, value)
	}
	if _, err := Open(storetest.At(t, "azblob://container")).List(ctx, ""); err == nil || !strings.HasSuffix(err.Error(), ": No account for (sensitive)") {
		t.Error(err)
	}
}
