package ui

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

const hostile = `<img src=x onerror="alert(1)">`

var today = time.Date(2026, 3, 10, 12, 0, 0, 0, time.UTC)

func backupOf(daysAgo int) state.Backup {
	at := today.AddDate(0, 0, -daysAgo).Add(-9 * time.Hour)
	return state.Backup{ID: at.Format(state.IDTime) + "-c0ffee", Backup: "state", Kind: state.KindRegular, Verified: "raft", TakenAt: at.Add(time.Minute), VerifiedAt: at.Add(2 * time.Minute),
		Data: []state.BackupData{{Kind: state.DataVolume, Name: "uploads", Node: "m1", Application: "shop", Bytes: 1 << 20},
			{Kind: state.DataDirectory, Name: "/etc/app.conf", Node: "m1", Application: "shop", File: true}}}
}

// fakeStore has one backup, in which every directory has 50,000 files. A download fails after its first bytes.
type fakeStore struct{ Store }

func (fakeStore) Overview(context.Context, bool) Overview {
	return Overview{Now: today,
		Config: &schema.Config{Cluster: schema.Cluster{Name: "prod"}, Backups: []schema.Backup{{Name: "state", Repository: "nas"}},
			Repositories: []schema.Repository{{Name: "nas", URL: "sftp://me@nas/secret-place"}}},
		Repositories: []state.Repository{{Name: "nas", URL: "sftp://me@nas/secret-place", Looked: state.Present, Backups: []state.Backup{backupOf(0)}}},
		Report: &status.Report{Verdict: status.Attention, ObservedAt: today,
			Findings: []status.Finding{{Severity: status.NeedsHand, Text: "/srv/secret-place " + hostile, Remedy: "/srv/secret-place"}},
			Protection: []verdict.Application{{Name: "shop", State: verdict.AtRisk, Reason: "/srv/secret-place has shrunk"},
				{Name: "directory./srv/secret-place", State: verdict.Protected}, {Name: hostile, State: verdict.Protected}}}}
}

func (fakeStore) List(_ context.Context, dir BackupPath) ([]DirectoryEntry, error) {
	switch {
	case dir.Path == "gone":
		return nil, ErrNoFolder
	case dir.SourceID == "directory./etc/app.conf":
		return []DirectoryEntry{{Name: "app.conf"}}, nil
	}
	files := []DirectoryEntry{{Name: hostile}, {Name: "current", IsLinkOrDevice: true, SymlinkTarget: "releases/7"}}
	for i := 2; i < 50_000; i++ {
		files = append(files, DirectoryEntry{Name: fmt.Sprintf("file-%05d", i)})
	}
	return files, nil
}

func (fakeStore) Contents(context.Context, BackupPath) ([]state.Contents, error) {
	return []state.Contents{state.NewContents(state.PostgreSQL, "db", []state.Table{state.NewTable(hostile, 1)})}, nil
}

func (fakeStore) WriteFile(_ context.Context, _ BackupPath, to io.Writer) error {
	_, err := to.Write(make([]byte, 2*downloadBufferBytes))
	return errors.Join(err, errors.New("a blob is damaged"))
}

func (fakeStore) WriteFolder(_ context.Context, _ BackupPath, to io.Writer) error {
	_, err := io.WriteString(to, "a header")
	return errors.Join(err, errors.New("its key is missing"))
}

func get(t *testing.T, s *Server, host, target string) *httptest.ResponseRecorder {
	t.Helper()
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+host+target, nil))
	return w
}

func TestGuards(t *testing.T) {
	s := NewServer(fakeStore{})
	ticket := s.SingleUsePath()
	for _, c := range []struct {
		host, target string
		code         int
	}{
		{"127.0.0.1:8642", s.SecretPath(), http.StatusOK},
		{"localhost:9000", s.SecretPath(), http.StatusOK},
		{"localhost.example:8642", s.SecretPath(), http.StatusForbidden},
		{"127.0.0.1:8642", "/", http.StatusForbidden},
		{"127.0.0.1:8642", NewServer(nil).SecretPath(), http.StatusForbidden},
		{"127.0.0.1:8642", ticket, http.StatusSeeOther},
		{"127.0.0.1:8642", ticket, http.StatusForbidden},
		{"127.0.0.1:8642", s.SecretPath() + "dump", http.StatusMethodNotAllowed},
	} {
		if w := get(t, s, c.host, c.target); w.Code != c.code {
			t.Errorf("%s%s: status %d, want %d", c.host, c.target, w.Code, c.code)
		}
	}
}

func TestNamesStayText(t *testing.T) {
	s, at := NewServer(fakeStore{}), BackupPath{backupOf(0).ID, "volume.uploads", hostile}
	for _, target := range []string{"", pageURL("application", "name", hostile), at.pageURL("files"), at.pageURL("file"), at.pageURL("tables")} {
		if text := get(t, s, "localhost", s.SecretPath()+target).Body.String(); strings.Contains(text, "<img") || !strings.Contains(text, "&lt;img") {
			t.Errorf("%q does not show the name as text", target)
		}
	}
}

func TestLargeFolderIsPaged(t *testing.T) {
	s := NewServer(fakeStore{})
	text := get(t, s, "localhost", s.SecretPath()+BackupPath{backupOf(0).ID, "volume.uploads", ""}.pageURL("files")+"&page=9999").Body.String()
	if rows := strings.Count(text, "<tr><td>"); rows != entriesPerPage || !strings.Contains(text, ">file-49999<") {
		t.Errorf("the last page has %d rows, or lacks the last file", rows)
	}
}

func TestPlacesThatAreNoFolders(t *testing.T) {
	s, id := NewServer(fakeStore{}), backupOf(0).ID
	for target, want := range map[string]string{
		BackupPath{id, "directory./etc/app.conf", ""}.pageURL("files"): `path=app.conf&amp;source=directory.%2Fetc%2Fapp.conf">Download<`,
		BackupPath{id, "volume.uploads", "gone"}.pageURL("files"):      "This backup does not contain this path.",
		BackupPath{id, "volume.uploads", "gone/a"}.pageURL("file"):     "This backup does not contain this path.",
		BackupPath{id, "volume.uploads", ""}.pageURL("files"):          "link to releases/7",
	} {
		if !strings.Contains(get(t, s, "localhost", s.SecretPath()+target).Body.String(), want) {
			t.Errorf("%s lacks %q", target, want)
		}
	}
}

func TestBackupHasOneTime(t *testing.T) {
	s := NewServer(fakeStore{})
	for _, target := range []string{pageURL("application", "name", "shop"), BackupPath{backupOf(0).ID, "volume.uploads", ""}.pageURL("files")} {
		if !strings.Contains(get(t, s, "localhost", s.SecretPath()+target).Body.String(), "10 Mar 2026, 03:01") {
			t.Errorf("%s lacks the time of the manifest", target)
		}
	}
}

func TestFailedDownloadIsNoFile(t *testing.T) {
	s := NewServer(fakeStore{})
	server := httptest.NewServer(s)
	defer server.Close()
	req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+s.SecretPath()+BackupPath{backupOf(0).ID, "volume.uploads", "a.html"}.pageURL("download"), nil)
	answer, err := server.Client().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = answer.Body.Close() }()
	if _, err := io.ReadAll(answer.Body); err == nil || answer.Header.Get("Content-Disposition") != "attachment; filename=a.html" {
		t.Errorf("read with the error %v, and the header %v", err, answer.Header)
	}
}

func TestEarlyFailureOfADownloadIsShown(t *testing.T) {
	s := NewServer(fakeStore{})
	if w := get(t, s, "localhost", s.SecretPath()+BackupPath{backupOf(0).ID, "volume.uploads", ""}.pageURL("folder")); w.Code == http.StatusOK || !strings.Contains(w.Body.String(), "key is missing") {
		t.Errorf("status %d: %s", w.Code, w.Body)
	}
}

func TestPublicPageNamesNoPlace(t *testing.T) {
	text := PublicOverviewHTML(fakeStore{}.Overview(t.Context(), false))
	if strings.Contains(text, "secret-place") || strings.Contains(text, "<a ") || !strings.Contains(text, "<td>shop</td>") || !strings.Contains(text, ">1 problem<") {
		t.Error(text)
	}
}

func TestCommandLeavesOtherNodesAlone(t *testing.T) {
	o := fakeStore{}.Overview(t.Context(), false)
	b := &o.Repositories[0].Backups[0]
	b.Data = append(b.Data, state.BackupData{Kind: state.DataVolume, Name: "uploads@w1", Node: "w1", Application: "shop"})
	if text := (&page{Overview: o}).applicationPage("shop", ""); !strings.Contains(text, "<span>-only=volume.uploads</span> <span>-exclude=volume.uploads@w1</span></code>") {
		t.Error(text)
	}
}

func TestNights(t *testing.T) {
	partial, damaged := backupOf(3), backupOf(4)
	partial.Data[0].Missing, damaged.Problem = true, &state.Problem{}
	backups := []*state.Backup{new(backupOf(7)), &damaged, &partial, new(backupOf(1))}
	for want, block := range map[string]schema.Backup{
		"none kept, good, failed, partial, failed, failed, none kept, good, none kept":       {Schedule: &schema.Schedule{At: "03:00"}, Keep: &schema.Keep{Within: 6 * 24 * time.Hour}},
		"none kept, good, failed, partial, failed, failed, failed, good, none kept":          {Schedule: &schema.Schedule{At: "03:00"}},
		"none kept, good, failed, partial, failed, none kept, none kept, good, none kept":    {Schedule: &schema.Schedule{At: "03:00"}, Keep: &schema.Keep{Daily: 3, Weekly: 4}},
		"none kept, good, none kept, partial, failed, none kept, none kept, good, none kept": {Schedule: &schema.Schedule{At: "Mon,Thu 03:00"}},
	} {
		nights := bestStatusByDate(block, backups, today)
		var got []string
		for ago := range 9 {
			got = append(got, nights[today.AddDate(0, 0, -ago).Format(time.DateOnly)].label())
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}
