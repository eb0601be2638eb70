package repository

import (
	"errors"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/repourl"
)

func TestURLs(t *testing.T) {
	for _, good := range []string{"file:///srv/backups", "file://localhost/srv/backups/", "file:///srv/with%20space", "file:///$HOME/backups", "file:///~/backups"} {
		if _, err := openStore(Options{URL: good}); err != nil {
			t.Error(err)
		}
	}
	for _, bad := range []string{
		"", "/srv/backups", "file:srv", "file://srv/backups", "file://./srv", "file:///", "file:////", "file:///srv?create_dir=1",
		"file:///srv#x", "file://user:hush@/srv", "s3://AKIA:hush@bucket?secret=hush", "http://[::1", "file:///srv%00x", "mem://",
	} {
		_, err := openStore(Options{URL: bad})
		if !errors.Is(err, repoerr.ErrURL) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

func TestOpenRefuses(t *testing.T) {
	_, good := keyPair(t)
	url := "file://" + t.TempDir()
	for name, c := range map[string]struct {
		o    Options
		want error
	}{
		"no cluster":         {Options{URL: url, Plaintext: true}, repoerr.ErrURL},
		"cluster leads out":  {Options{URL: url, Cluster: "..", Plaintext: true}, repoerr.ErrURL},
		"cluster is a path":  {Options{URL: url, Cluster: "a/b", Plaintext: true}, repoerr.ErrURL},
		"both forms":         {Options{URL: url, Cluster: "prod", Plaintext: true, Recipients: []string{good}}, repoerr.ErrRecipients},
		"recipient no good":  {Options{URL: url, Cluster: "prod", Recipients: []string{"x"}}, repoerr.ErrRecipients},
		"scheme not built":   {Options{URL: "ftp://b", Cluster: "prod"}, repoerr.ErrURL},
		"no repository":      {Options{Cluster: "prod"}, repoerr.ErrURL},
		"unfinished's label": {Options{URL: url, Cluster: "a.1f.tmp"}, repoerr.ErrURL},
	} {
		r, err := Open(ctx, c.o)
		if !errors.Is(err, c.want) || r != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestEverySchemeHasAStorage(t *testing.T) {
	for _, b := range repourl.Buckets {
		if storeOpenersByScheme[b.Scheme] == nil {
			t.Errorf("nothing opens %s://", b.Scheme)
		}
	}
}
