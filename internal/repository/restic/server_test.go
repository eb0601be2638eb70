package restic

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

func digest(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

// ask sends one request to a server, and returns the answer of one that succeeds.
func ask(ctx context.Context, r Repository, a Access, method, path, body string) (answer string, err error) {
	_, err = r.serveOnLoopback(ctx, a, func(ctx context.Context, url string) error {
		req, err := http.NewRequestWithContext(ctx, method, strings.TrimPrefix(url, "rest:")+path, strings.NewReader(body))
		if err != nil {
			return err
		}
		if strings.HasSuffix(path, "?stranger") {
			req.URL.User = nil
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer func() { _ = resp.Body.Close() }()
		if resp.StatusCode != http.StatusOK {
			return fmt.Errorf("status %d", resp.StatusCode)
		}
		text, err := io.ReadAll(resp.Body)
		answer = string(text)
		return err
	})
	return answer, err
}

func TestAHostCanOnlyAdd(t *testing.T) {
	r := Repository{Store: file.Open(storetest.At(t, "file://"+t.TempDir())), Prefix: "prod.restic/a/"}
	if err := store.WriteAll(t.Context(), r.Store, "prod.restic/b/config", []byte("another source's")); err != nil {
		t.Fatal(err)
	}
	host, old := Access{MayAdd: true}, "snapshots/"+digest("old")
	for _, path := range []string{old, "locks/" + digest("old")} {
		if _, err := ask(t.Context(), r, host, http.MethodPost, path, "old"); err != nil {
			t.Fatal(err)
		}
	}
	before := storetest.Keys(t, r.Store, "prod.restic/")
	if strings.Contains(before, "locks") {
		t.Errorf("a lock was stored, and could become stale: %s", before)
	}
	for _, c := range []struct {
		access             Access
		method, path, body string
	}{
		{host, http.MethodDelete, old, ""},
		{host, http.MethodPost, old, "other bytes"},
		{host, http.MethodPost, "config", "new"},
		{host, http.MethodPost, "keys/" + digest("new"), "new"},
		{host, http.MethodGet, "../b/config", ""},
		{host, http.MethodGet, old + "?stranger", ""},
		{Access{}, http.MethodPost, "data/" + digest("new"), "new"},
	} {
		if _, err := ask(t.Context(), r, c.access, c.method, c.path, c.body); err == nil {
			t.Errorf("%s %s is allowed", c.method, c.path)
		}
	}
	if text, err := ask(t.Context(), r, host, http.MethodGet, old, ""); text != "old" || storetest.Keys(t, r.Store, "prod.restic/") != before {
		t.Errorf("the repository has changed: %q, %v", text, err)
	}
	if list, err := ask(t.Context(), r, host, http.MethodGet, "snapshots/", ""); err != nil || strings.TrimSpace(list) != "[]" {
		t.Errorf("restic sees a snapshot that no manifest names: %s, %v", list, err)
	}
}

func TestOnlyVanishedFilesMayBeMissing(t *testing.T) {
	for cause, hasVanished := range map[string]bool{
		`{"Op":"lstat","Path":"a","Err":2}`: true, `{"message":"lstat a: no such file or directory"}`: true,
		`{"Op":"read","Path":"a","Err":5}`: false, `{"message":"read a: input/output error"}`: false, `{}`: false,
	} {
		var r BackupReport
		r.ParseLine(`{"message_type":"error","error":` + cause + `,"during":"archival","item":"/a"}`)
		if len(r.UnreadableFiles) != 1 || r.UnreadableFiles[0].HasVanished() != hasVanished {
			t.Errorf("%s: %+v", cause, r)
		}
	}
}

func TestOnlyBadBytesAreDamage(t *testing.T) {
	for said, isDamage := range map[string]bool{
		"Fatal: repository contains errors":                              true,
		"decrypting blob 12ab failed: ciphertext verification failed":    true,
		"Fatal: config cannot be loaded: unsupported repository version": false,
		"write /tmp/restic-temp-pack-1: no space left on device":         false,
		"signal: killed": false,
	} {
		if errors.Is(wrapIfCorruption(&ExitError{Command: "check", Stderr: said}), ErrDamaged) != isDamage {
			t.Errorf("%q is damage: %v", said, !isDamage)
		}
	}
}
