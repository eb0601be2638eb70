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
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab/bench/year"
)

// browser is a WebDriver session of Chromium.
type browser struct {
	t       *testing.T
	session string
}

// chromium starts a browser that saves downloads in a directory.
func chromium(t *testing.T, downloads string) browser {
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
		"args": ["--headless", "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"], "prefs": {"download.default_directory": %q}}}}}`, downloads))), &made); err != nil {
		t.Fatal(err)
	}
	session := sessions + "/" + made.Value.SessionID
	t.Cleanup(func() { fetch(t, http.MethodDelete, session, "") })
	return browser{t, session}
}

func (b browser) post(path, format string, arguments ...any) string {
	b.t.Helper()
	return fetch(b.t, http.MethodPost, b.session+path, fmt.Sprintf(format, arguments...))
}

func (b browser) open(address string) { b.post("/url", `{"url": %q}`, address) }

// find waits for an element, and returns its path in the session.
func (b browser) find(using, value string) (path string) {
	b.t.Helper()
	var found struct{ Value map[string]string }
	if err := json.Unmarshal([]byte(b.post("/element", `{"using": %q, "value": %q}`, using, value)), &found); err != nil {
		b.t.Fatal(err)
	}
	for _, id := range found.Value {
		path = "/element/" + id
	}
	return path
}

func (b browser) click(using, value string) { b.post(b.find(using, value)+"/click", "{}") }

// evaluate returns the value of a JavaScript expression as text.
func (b browser) evaluate(expression string) string {
	b.t.Helper()
	var result struct{ Value string }
	answer := b.post("/execute/sync", `{"script": %q, "args": []}`, "return String("+expression+")")
	if err := json.Unmarshal([]byte(answer), &result); err != nil {
		b.t.Fatal(err)
	}
	return result.Value
}

func (b browser) setWidth(pixels int) {
	b.post("/goog/cdp/execute", `{"cmd": "Emulation.setDeviceMetricsOverride",
		"params": {"width": %d, "height": 800, "deviceScaleFactor": 1, "mobile": false}}`, pixels)
}

func TestPageInChromium(t *testing.T) {
	downloads, dir := t.TempDir(), t.TempDir()
	ssh, hang := filepath.Join(dir, "ssh"), filepath.Join(dir, "hang")
	for name, text := range map[string]string{ssh: "#!/bin/sh\nwhile [ -e " + hang + " ]; do sleep 0.1; done; exit 255\n", hang: ""} {
		if err := os.WriteFile(name, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	address, b := servedPageWithSSH(t, ssh), chromium(t, downloads)
	b.open(address)
	b.keepsFocusUntilAndAfter(func() {
		if err := os.Remove(hang); err != nil {
			t.Fatal(err)
		}
	})
	b.click("link text", "volume.uploads")
	b.showsOneTime()
	b.setWidth(360)
	for _, page := range []string{"backups", firstBackupLink(t, address), "sheet", ""} {
		b.open(address + page)
		b.fitsItsWidth()
	}
	for _, text := range []string{"volume.uploads", "Browse", "000/", "00/", "Invoice-Mueller.pdf", "All versions", year.Needle, "Download"} {
		b.fitsItsWidth()
		b.click("link text", text)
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

// keepsFocusUntilAndAfter expects a link of the overview to keep the focus while a host hangs, and once it has failed.
func (b browser) keepsFocusUntilAndAfter(endHang func()) {
	b.t.Helper()
	b.find("css selector", "[data-pending]")
	b.evaluate(`document.querySelector("main a[href^=application]").focus()`)
	const focused = `document.activeElement.getAttribute("href")`
	link := b.evaluate(focused)
	b.post("/execute/async", `{"args": [], "script": %q}`, // until the page has asked the server again
		`new PerformanceObserver(arguments[0].bind(null, null)).observe({type: "resource", buffered: true})`)
	during := b.evaluate(focused)
	endHang()
	b.find("css selector", "main:not(:has([data-pending]))")
	if after := b.evaluate(focused); !strings.HasPrefix(link, "application") || during != link || after != link {
		b.t.Errorf("the focus went from %s to %s and %s", link, during, after)
	}
}

// showsOneTime expects the menu, the command and its label to name the same backup, also after a step back.
func (b browser) showsOneTime() {
	b.t.Helper()
	shown := func() string {
		b.t.Helper()
		at, id, _ := strings.Cut(b.evaluate(`document.querySelector(".menu b").textContent`), " · ")
		command := b.evaluate(`document.querySelector(".command").textContent`)
		if !strings.Contains(command, at) || !strings.Contains(command, "-"+strings.Fields(id)[0]+" ") {
			b.t.Errorf("the menu shows %s and %s, and the command is %q", at, id, command)
		}
		return at
	}
	newest := shown()
	b.click("css selector", ".menu summary")
	b.click("css selector", `.menu a[aria-current="false"]`)
	older := shown()
	b.post("/back", "{}")
	if again := shown(); older == newest || again != newest {
		b.t.Errorf("the page showed %s, %s and %s", newest, older, again)
	}
}

func (b browser) fitsItsWidth() {
	b.t.Helper()
	if excess := b.evaluate("document.documentElement.scrollWidth - document.documentElement.clientWidth"); excess != "0" {
		b.t.Errorf("%s is %s pixels too wide", b.evaluate("document.title"), excess)
	}
}
