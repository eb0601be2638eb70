//go:build torture

package backup

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"
)

// chromium starts a browser that saves downloads in a directory, and returns the address of its WebDriver session.
func chromium(t *testing.T, downloads string) string {
	t.Helper()
	driver := exec.Command("chromedriver", "--port=0") //nolint:noctx // it has to outlive the test's context, to end the browser
	out, err := driver.StdoutPipe()
	if err == nil {
		err = driver.Start()
	}
	if err != nil {
		t.Fatalf("%v. To install it and run this test: make browser-test", err)
	}
	t.Cleanup(func() { _, _ = driver.Process.Kill(), driver.Wait() })
	var port []string
	for lines := bufio.NewScanner(out); port == nil && lines.Scan(); {
		port = regexp.MustCompile(`successfully on port (\d+)`).FindStringSubmatch(lines.Text())
	}
	if port == nil {
		t.Fatal("chromedriver has not started")
	}
	var made struct{ Value struct{ SessionID string } }
	sessions := "http://127.0.0.1:" + port[1] + "/session"
	if err := json.Unmarshal([]byte(fetch(t, http.MethodPost, sessions, fmt.Sprintf(`{"capabilities": {"alwaysMatch": {"timeouts": {"implicit": 30000}, "goog:chromeOptions": {
		"args": ["--headless", "--no-sandbox", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"], "prefs": {"download.default_directory": %q}}}}}`, downloads))), &made); err != nil {
		t.Fatal(err)
	}
	session := sessions + "/" + made.Value.SessionID
	t.Cleanup(func() { fetch(t, http.MethodDelete, session, "") })
	return session
}

func TestPageInChromium(t *testing.T) {
	address, downloads := servedPage(t), t.TempDir()
	session := chromium(t, downloads)
	fetch(t, http.MethodPost, session+"/url", fmt.Sprintf(`{"url": %q}`, address))
	for _, text := range []string{"volume.uploads", "Browse", "000/", "00/", "Invoice-Mueller.pdf", "Download"} {
		var found struct{ Value map[string]string }
		if err := json.Unmarshal([]byte(fetch(t, http.MethodPost, session+"/element", fmt.Sprintf(`{"using": "link text", "value": %q}`, text))), &found); err != nil {
			t.Fatal(err)
		}
		for _, id := range found.Value {
			fetch(t, http.MethodPost, session+"/element/"+id+"/click", "{}")
		}
	}
	for until, tick := time.Now().Add(time.Minute), time.Tick(50*time.Millisecond); ; <-tick {
		got, err := os.ReadFile(filepath.Join(downloads, "Invoice-Mueller.pdf"))
		if string(got) == needleBytes {
			return
		}
		if time.Now().After(until) {
			t.Fatalf("the download has %q: %v", got, err)
		}
	}
}
