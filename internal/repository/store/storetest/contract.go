// Package storetest holds the contract that every store keeps, and the fakes that the tests of
// several packages share.
package storetest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
)

// Run holds a kind of store to the contract. open returns a new one with nothing in it.
func Run(t *testing.T, open func(*testing.T) store.Store) {
	parts := map[string]func(*testing.T, store.Store){
		"looking makes nothing":       contractLooking,
		"an object comes back":        contractRoundTrip,
		"what is cancelled is unseen": contractCancel,
		"only one creation":           contractCreateOnce,
		"a range":                     contractRange,
		"removal":                     contractRemove,
		"a repeated change":           testRepeatedWrites,
		"names":                       contractNames,
	}
	for name, part := range parts {
		t.Run(name, func(t *testing.T) {
			s := open(t)
			defer s.Close()
			part(t, s)
		})
	}
}

// At returns the options of a store at a URL.
func At(t *testing.T, raw string) store.Options {
	t.Helper()
	u, err := url.Parse(raw)
	if err != nil {
		t.Fatal(err)
	}
	return store.Options{URL: u, RedactedURL: raw}
}

// Keys returns the keys below a prefix, with spaces between them.
func Keys(t *testing.T, s store.Store, prefix string) string {
	t.Helper()
	objects, err := s.List(t.Context(), prefix)
	if err != nil {
		t.Fatal(err)
	}
	var list []string
	for _, o := range objects {
		list = append(list, o.Key)
	}
	return strings.Join(list, " ")
}

// Content is bytes that don't compress, the same for the same seed.
func Content(seed uint64, n int) []byte {
	out := make([]byte, n)
	src := rand.NewChaCha8([32]byte{byte(seed)})
	_, _ = src.Read(out)
	return out
}

func contractLooking(t *testing.T, s store.Store) {
	if got := Keys(t, s, "prod/"); got != "" {
		t.Error(got)
	}
	if list, err := s.ListNames(t.Context(), ""); err != nil || len(list) != 0 {
		t.Error(list, err)
	}
	if _, err := s.Open(t.Context(), "prod/x"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("an absent object: %v", err)
	}
	if err := s.Remove(t.Context(), "prod/x"); err != nil {
		t.Errorf("removing an absent object: %v", err)
	}
	if err := s.RemoveEmptyDirectory(t.Context(), "prod/"); err != nil {
		t.Error(err)
	}
}

func contractRoundTrip(t *testing.T, s store.Store) {
	before := time.Now().Add(-time.Hour)
	data := Content(3, 100_000)
	if err := store.WriteAll(t.Context(), s, "prod/a/x", data); err != nil {
		t.Fatal(err)
	}
	if err := store.WriteAll(t.Context(), s, "prod/a/x", data[1:]); err != nil {
		t.Fatalf("writing over it: %v", err)
	}
	if err := store.WriteAll(t.Context(), s, "prod/a/empty", nil); err != nil {
		t.Fatal(err)
	}
	if err := store.WriteAll(t.Context(), s, "prodigal/a/x", data); err != nil {
		t.Fatal(err)
	}
	if err := s.SyncDirectory(t.Context(), "prod/a/"); err != nil {
		t.Error(err)
	}
	got, err := store.ReadAll(t.Context(), s, "prod/a/x", 1<<20)
	if err != nil || !bytes.Equal(got, data[1:]) {
		t.Errorf("it reads back otherwise: %v", err)
	}
	if _, err := store.ReadAll(t.Context(), s, "prod/a/x", 10); !errors.Is(err, repoerr.ErrTooLong) {
		t.Errorf("a limit: %v", err)
	}
	objects, err := s.List(t.Context(), "prod/")
	if err != nil || len(objects) != 2 || objects[0].Key != "prod/a/empty" || objects[1].Size != int64(len(data)-1) || objects[1].Modified.Before(before) {
		t.Errorf("%v, %v", objects, err)
	}
}

func contractCancel(t *testing.T, s store.Store) {
	w, err := s.Create(t.Context(), "prod/a/x")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(Content(1, 70_000)); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Open(t.Context(), "prod/a/x"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("it is seen before it is complete: %v", err)
	}
	w.Cancel()
	ended, cancel := context.WithCancel(t.Context())
	w, err = s.Create(ended, "prod/a/y")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	cancel()
	if err := w.Commit(); err == nil {
		t.Error("a commit after its context had ended")
	}
	if got := Keys(t, s, "prod/"); got != "" {
		t.Errorf("left: %s", got)
	}
}

func contractCreateOnce(t *testing.T, s store.Store) {
	var (
		wg   sync.WaitGroup
		mu   sync.Mutex
		wins []string
	)
	for _, who := range strings.Split("abcdefgh", "") {
		wg.Go(func() {
			err := s.CreateOnce(t.Context(), "prod/lock/000001.json", []byte(who))
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				wins = append(wins, who)
			case !errors.Is(err, fs.ErrExist):
				t.Error(err)
			}
		})
	}
	wg.Wait()
	got, err := store.ReadAll(t.Context(), s, "prod/lock/000001.json", 10)
	if err != nil || len(wins) != 1 || string(got) != wins[0] {
		t.Errorf("%v created it, %q is in it: %v", wins, got, err)
	}
	if got := Keys(t, s, "prod/"); got != "prod/lock/000001.json" {
		t.Errorf("left: %s", got)
	}
	if err := s.CreateOnce(t.Context(), "prod/lock/000001.json", []byte("other")); !errors.Is(err, fs.ErrExist) {
		t.Errorf("again, with other bytes: %v", err)
	}
}

// contractNames: what lies right below, each once, objects and prefixes alike.
func contractNames(t *testing.T, s store.Store) {
	for _, key := range []string{"prod/a/x", "prod/a/y", "prod/b", "prodigal/c"} {
		if err := store.WriteAll(t.Context(), s, key, []byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	for prefix, want := range map[string]string{"": "prod prodigal", "prod/": "a b", "prod/a/": "x y", "none/": ""} {
		if list, err := s.ListNames(t.Context(), prefix); err != nil || strings.Join(list, " ") != want {
			t.Errorf("below %q: %v, %v", prefix, list, err)
		}
	}
}

func contractRemove(t *testing.T, s store.Store) {
	if err := store.WriteAll(t.Context(), s, "prod/a/x", []byte("x")); err != nil {
		t.Fatal(err)
	}
	if err := s.RemoveEmptyDirectory(t.Context(), "prod/a/"); err != nil {
		t.Fatal(err)
	}
	if Keys(t, s, "prod/") != "prod/a/x" {
		t.Error("tidy removed what was not empty")
	}
	if err := s.Remove(t.Context(), "prod/a/x"); err != nil {
		t.Fatal(err)
	}
	if err := s.RemoveEmptyDirectory(t.Context(), "prod/a/"); err != nil {
		t.Fatal(err)
	}
	if list, err := s.ListNames(t.Context(), "prod/"); err != nil || len(list) != 0 {
		t.Errorf("%v, %v", list, err)
	}
}

func contractRange(t *testing.T, s store.Store) {
	whole := Content(7, 100_000)
	if err := store.WriteAll(t.Context(), s, "prod/ranged", whole); err != nil {
		t.Fatal(err)
	}
	for _, part := range []struct{ offset, length, end int64 }{{0, -1, 100_000}, {0, 10, 10}, {70_000, 1000, 71_000}, {99_990, 10, 100_000}, {50, -1, 100_000}} {
		in, size, err := s.OpenRange(t.Context(), "prod/ranged", part.offset, part.length)
		if err != nil {
			t.Fatal(part, err)
		}
		got, err := io.ReadAll(in)
		if err = errors.Join(err, in.Close()); err != nil || size != 100_000 || !bytes.Equal(got, whole[part.offset:part.end]) {
			t.Errorf("%+v: %d bytes of %d: %v", part, len(got), size, err)
		}
	}
	if _, _, err := s.OpenRange(t.Context(), "prod/absent", 0, 10); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("an absent object: %v", err)
	}
}
