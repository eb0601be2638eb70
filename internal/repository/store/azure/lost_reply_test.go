package azure

import (
	"net/http/httptest"
	"testing"

	"github.com/requeen/requeen/internal/repository/store/storetest"
)

func TestLostReplies(t *testing.T) {
	var loss storetest.ReplyLoss
	server := httptest.NewServer(loss.WrapHandler(&blobServer{blobs: map[string][]byte{}}))
	defer server.Close()
	t.Setenv("AZURE_STORAGE_KEY", "")
	t.Setenv("AZURE_STORAGE_SAS_TOKEN", "")
	t.Setenv("AZURE_STORAGE_CONNECTION_STRING", "BlobEndpoint="+server.URL+"/acc;SharedAccessSignature=sv=1&sig=hush")
	storetest.RunLostReplies(t, Open(storetest.At(t, "azblob://container/place")), &loss)
}
