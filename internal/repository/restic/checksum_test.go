package restic

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/s3"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// behaviour is how a bucket treats uploads.
type behaviour struct {
	comparesSHA256, comparesMD5 bool
	refusal                     string // the code with which it refuses every upload that has a checksum
	corruptsOnTheWay            int    // so many packs, before it compares them
	corruptsAtRest              bool   // all packs, after it has compared them
	query                       string // of its URL
}

type checksumBucket struct {
	behaviour
	mu                     sync.Mutex
	objects                map[string]string
	probes, uploads, reads int
}

func (b *checksumBucket) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch name := path.Base(q.URL.Path); q.Method {
	case http.MethodGet:
		b.reads++
		_, _ = io.WriteString(w, b.objects[name])
	case http.MethodDelete:
		delete(b.objects, name)
	default:
		if code := b.store(name, q); code != "" {
			storetest.S3ErrorHandler(http.StatusBadRequest, code)(w, q)
		}
	}
}

func (b *checksumBucket) store(name string, q *http.Request) (refusal string) {
	body, _ := io.ReadAll(q.Body)
	if name == checksumProbeName {
		b.probes++
	} else if b.uploads++; b.uploads <= b.corruptsOnTheWay {
		body[0]++
	}
	sha, sentMD5, actualMD5 := q.Header.Get("X-Amz-Content-Sha256"), q.Header.Get("Content-Md5"), md5.Sum(body)
	switch {
	case b.refusal != "" && IsID(sha):
		return b.refusal
	case b.comparesSHA256 && IsID(sha) && sha != contentID(body):
		return "XAmzContentSHA256Mismatch"
	case b.comparesMD5 && sentMD5 != "" && sentMD5 != base64.StdEncoding.EncodeToString(actualMD5[:]):
		return "BadDigest"
	case b.corruptsAtRest:
		body[0]++
	}
	b.objects[name] = string(body)
	return ""
}

// openBucket uses TLS, over which the library sends no SHA-256 of its own.
func openBucket(t *testing.T, how behaviour) (*checksumBucket, Repository) {
	b := &checksumBucket{behaviour: how, objects: map[string]string{}}
	server := httptest.NewTLSServer(b)
	t.Cleanup(server.Close)
	authority := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	storetest.SetFakeS3Credentials(t)
	t.Setenv("AWS_CA_BUNDLE", authority)
	return b, Repository{Store: s3.Open(storetest.At(t, "s3://bucket?endpoint="+server.URL+how.query)), Prefix: "prod.restic/a/"}
}

func TestChecksumsReplaceTheReadBack(t *testing.T) {
	const all = packsPerReadBackSample
	for name, c := range map[string]struct {
		behaviour
		probes, uploads, reads int
		want                   error
	}{
		"compares SHA-256":       {behaviour{comparesSHA256: true}, 1, all, 1, nil},
		"newer checksums":        {behaviour{comparesSHA256: true, query: "&request_checksum_calculation=when_supported"}, 1, all, 1, nil},
		"compares only MD5":      {behaviour{comparesMD5: true}, 2, all, 1, nil},
		"ignores checksums":      {behaviour{}, 2, all, all, nil},
		"refuses the request":    {behaviour{refusal: "InvalidRequest"}, 2, all, all, nil},
		"rejects right ones too": {behaviour{refusal: "BadDigest"}, 1, all + 1, all, nil},
		"corrupts one, SHA-256":  {behaviour{comparesSHA256: true, corruptsOnTheWay: 1}, 1, all + 1, all, nil},
		"corrupts one, MD5":      {behaviour{comparesMD5: true, corruptsOnTheWay: 1}, 2, all + 1, all, nil},
		"corrupts all":           {behaviour: behaviour{comparesSHA256: true, corruptsOnTheWay: all}, want: ErrDamaged},
		"corrupts and ignores":   {behaviour: behaviour{corruptsOnTheWay: 1}, want: ErrDamaged},
		"corrupts at rest":       {behaviour: behaviour{comparesSHA256: true, corruptsAtRest: true}, want: ErrDamaged},
	} {
		t.Run(name, func(t *testing.T) {
			b, r := openBucket(t, c.behaviour)
			_, err := r.withServer(t.Context(), Access{}, func(ctx context.Context, s *server) (err error) {
				for i := 0; i < all && err == nil; i++ {
					pack := strings.Repeat(fmt.Sprint(i), minChecksummedPackBytes*(1+i%3)) + "." + fmt.Sprint(i)
					err = s.addFile(ctx, dataDir, digest(pack), strings.NewReader(pack), int64(len(pack)))
				}
				return err
			})
			if !errors.Is(err, c.want) {
				t.Fatalf("got %v, want %v", err, c.want)
			} else if err != nil {
				return
			}
			if got, want := [...]int{b.probes, b.uploads, b.reads, len(b.objects)}, [...]int{c.probes, c.uploads, c.reads, all}; got != want {
				t.Errorf("probes, uploads, reads and objects are %v, want %v", got, want)
			}
			for id, content := range b.objects {
				if digest(content) != id {
					t.Errorf("%s is corrupt", id)
				}
			}
		})
	}
}

func TestChecksumsAreOnlyForPacksWithTheRightName(t *testing.T) {
	b, r := openBucket(t, behaviour{comparesSHA256: true})
	if _, err := ask(t.Context(), r, Access{MayAdd: true}, http.MethodPost, "data/"+digest("old"), strings.Repeat("x", minChecksummedPackBytes)); err == nil || b.uploads > 0 {
		t.Errorf("a pack with a wrong name: %d uploads, %v", b.uploads, err)
	}
	for i, dir := range []string{indexDir, snapshotsDir} {
		content := strings.Repeat(dir, minChecksummedPackBytes)
		if _, err := ask(t.Context(), r, Access{MayAdd: true}, http.MethodPost, dir+"/"+digest(content), content); err != nil || b.reads != i+1 {
			t.Errorf("%s is not read back: %v", dir, err)
		}
	}
}

// hashingStore is a directory whose server may compute checksums.
type hashingStore struct {
	store.Store
	canHash, corrupts bool
	questions, reads  int
}

func (s *hashingStore) ConfirmsSHA256(ctx context.Context, key, sum string) bool {
	s.questions++
	if s.corrupts && store.WriteAll(ctx, s.Store, key, []byte("corrupt")) != nil {
		return false
	}
	content, err := store.ReadAll(ctx, s.Store, key, maxInMemoryFileBytes)
	return s.canHash && err == nil && contentID(content) == sum
}

func (s *hashingStore) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	s.reads++
	return s.Store.Open(ctx, key)
}

func TestAServersSHA256ReplacesTheReadBack(t *testing.T) {
	const all, large = packsPerReadBackSample, minServerHashedPackBytes
	for name, c := range map[string]struct {
		server                 hashingStore
		dir                    string
		size, questions, reads int
		want                   error
	}{
		"confirms":        {hashingStore{canHash: true}, dataDir, large, all, 1, nil},
		"can't hash":      {hashingStore{}, dataDir, large, all, all, nil},
		"small packs":     {hashingStore{canHash: true}, dataDir, large - 1, 0, all, nil},
		"indexes":         {hashingStore{canHash: true}, indexDir, large, 0, all, nil},
		"corrupts a pack": {hashingStore{canHash: true, corrupts: true}, dataDir, large, 1, 1, ErrDamaged},
	} {
		t.Run(name, func(t *testing.T) {
			c.server.Store = file.Open(storetest.At(t, "file://"+t.TempDir()))
			r, content := Repository{Store: &c.server, Prefix: "prod.restic/a/"}, strings.Repeat("x", c.size)
			_, err := r.withServer(t.Context(), Access{}, func(ctx context.Context, s *server) (err error) {
				for i, id := 0, digest(content); i < all && err == nil; i++ {
					err = s.addFile(ctx, c.dir, id, strings.NewReader(content), int64(c.size))
				}
				return err
			})
			if !errors.Is(err, c.want) || c.server.questions != c.questions || c.server.reads != c.reads {
				t.Errorf("%d questions and %d reads, want %d and %d: %v", c.server.questions, c.server.reads, c.questions, c.reads, err)
			}
		})
	}
}
