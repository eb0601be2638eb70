package backup

import (
	"archive/tar"
	"bufio"
	"context"
	"fmt"
	"html"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab/bench/year"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/testing/workspacetest"
)

// needleBytes is the content of year.Needle in the first nights.
const needleBytes = "volume-uploads/_data/" + year.Needle

// servedPage serves a real repository of a cluster whose host is lost, and returns the page's address.
func servedPage(t *testing.T) string { return servedPageWithSSH(t, "/bin/false") }

// servedPageWithSSH is servedPage with a program in place of ssh.
func servedPageWithSSH(t *testing.T, ssh string) string {
	t.Helper()
	y := &year.Year{Dir: t.TempDir(), Files: 5, Nights: 2}
	config := fmt.Sprintf("cluster %q {}\nnode \"m1\" {\naddress = \"127.0.0.1\"\nrole = \"manager\"\n}\nrepository \"local\" {\nurl = \"file://%s/repository\"\nplaintext = true\n}\n", year.Cluster, y.Dir)
	bin := filepath.Join(y.Dir, "bin")
	for _, err := range []error{y.Make(t.Context()), os.WriteFile(filepath.Join(y.Dir, "year.rq.hcl"), []byte(config), 0o600), os.Mkdir(bin, 0o700), os.Symlink(ssh, filepath.Join(bin, "ssh"))} {
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	t.Chdir(y.Dir)
	printed, out := io.Pipe()
	s := workspacetest.New(t, out, io.Discard)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = out.CloseWithError(New(s).ServeUI(ctx, UIOptions{ListenAddress: "127.0.0.1:0", NoBrowser: true}))
	}()
	t.Cleanup(func() { stop(); <-ended; s.Close() })
	address, err := bufio.NewReader(printed).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(address)
}

func fetch(t *testing.T, method, address, body string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(context.WithoutCancel(t.Context()), method, address, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = answer.Body.Close() }()
	text, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s, %v: %s", address, answer.Status, err, text[max(0, len(text)-1500):])
	}
	return string(text)
}

func firstBackupLink(t *testing.T, address string) string {
	t.Helper()
	list := fetch(t, http.MethodGet, address+"backups", "")
	link := regexp.MustCompile(`backup\?id=[^"]*`).FindString(list)
	if link == "" {
		t.Fatalf("no backup is listed: %s", list)
	}
	return link
}

func TestPageLeadsToFiles(t *testing.T) {
	address := servedPage(t)
	follow := func(page string, links ...string) string {
		for _, text := range links {
			found := regexp.MustCompile(`href="([^"]*)">(?:<b>)?` + regexp.QuoteMeta(text) + "<").FindStringSubmatch(page)
			if found == nil {
				t.Fatalf("no link %q in %s", text, page[strings.Index(page, "<main>"):])
			}
			page = fetch(t, http.MethodGet, address+html.UnescapeString(found[1]), "")
		}
		return page
	}
	folder := follow(fetch(t, http.MethodGet, address, ""), "volume.uploads", "Browse", "000/", "00/")
	file := follow(folder, "Invoice-Mueller.pdf")
	if !strings.Contains(file, "-only=volume.uploads</span> <span>-files="+year.Needle) {
		t.Errorf("no command puts the file back: %s", file)
	}
	for way, got := range map[string]string{
		"browsing":     follow(file, "Download"),
		"its versions": follow(file, "All versions", year.Needle, "Download"),
		"a search":     follow(fetch(t, http.MethodGet, address+"search?name=volume.uploads&text=MUELLER", ""), year.Needle, "Download"),
		"a search with spaces and the volume's name": follow(fetch(t, http.MethodGet,
			address+"search?name=volume.uploads&text=+uploads/"+year.Needle+"+", ""), year.Needle, "Download"),
		"the list of backups": follow(fetch(t, http.MethodGet, address+firstBackupLink(t, address), ""),
			"uploads", "000/", "00/", "Invoice-Mueller.pdf", "Download"),
	} {
		if got != needleBytes {
			t.Errorf("%s leads to %q", way, got)
		}
	}
	files := 0
	for in := tar.NewReader(strings.NewReader(follow(folder, "Download this folder"))); ; {
		h, err := in.Next()
		if err != nil {
			break
		}
		if h.Typeflag == tar.TypeReg {
			files++
		}
	}
	if files != 6 {
		t.Errorf("the folder's archive has %d files, want 6", files)
	}
}

func TestPageRefusesOtherAddresses(t *testing.T) {
	for _, address := range []string{":8642", "0.0.0.0:8642", "[::]:8642"} {
		if ds := terminal.ErrorDiagnostics(new(Commands).ServeUI(t.Context(), UIOptions{ListenAddress: address})); len(ds) != 1 || !strings.Contains(ds[0].Remedy, "ssh -L") {
			t.Errorf("%s: %v", address, ds)
		}
	}
}
