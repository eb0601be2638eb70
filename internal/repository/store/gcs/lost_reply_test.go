package gcs

import (
	"net/http/httptest"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store/object"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

func TestLostReplies(t *testing.T) {
	defer func(d time.Duration) { object.Pause = d }(object.Pause)
	object.Pause = time.Millisecond
	var loss storetest.ReplyLoss
	server := httptest.NewServer(loss.WrapHandler(&googleObjects{objects: map[string][]byte{}, made: map[string]int64{}}))
	defer server.Close()
	t.Setenv("STORAGE_EMULATOR_HOST", server.Listener.Addr().String())
	storetest.RunLostReplies(t, Open(storetest.At(t, "gs://bucket/place")), &loss)
}
