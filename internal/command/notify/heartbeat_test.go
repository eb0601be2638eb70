package notify

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestHeartbeatReadsTheAnswer(t *testing.T) {
	for answer, want := range map[string]string{
		"": "", "OK": "", `{"ok":true}`: "", "{}": "", "<html>not found</html>": "",
		"OK (not found)":               "no check with this URL",
		"OK (rate limited)\n":          "too many requests",
		`{"ok":false,"msg":"hunter2"}`: "did not count the heartbeat",
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, answer) }))
		err := HeartbeatDelivery(server.URL)(t.Context())
		server.Close()
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2")) {
			t.Errorf("%q: %v", answer, err)
		}
	}
}
