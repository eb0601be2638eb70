package repository

import (
	"net/url"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/repourl"
	"github.com/requeen/requeen/internal/repository/store"
)

func openStore(o Options) (store.Store, error) {
	u, wrong := repourl.Parse(o.URL)
	for _, p := range wrong {
		if !p.Untidy && !p.Odd { // tolerate harmless flaws, such as // or .. in a path that the user has typed
			return nil, &repoerr.Error{
				Kind: repoerr.ErrURL, Code: diag.RepositoryUnusable, What: strings.ToLower(p.Text[:1]) + p.Text[1:],
				URL: redactURL(o.URL), Why: "Backups can't be stored or listed", Remedy: p.Remedy,
			}
		}
	}
	if strings.HasPrefix(o.AsOf, "/") {
		u.Path, u.RawPath = o.AsOf, ""
		o.Seen = ""
		o.NoNewBackups = true
	}
	open := o.OpenStore
	if open == nil {
		open = storeOpenersByScheme[u.Scheme]
	}
	s := open(store.Options{
		URL: u, RedactedURL: redactURL(o.URL), SeenRepositoriesDir: o.Seen,
		WillStoreNoBackup: o.NoNewBackups || o.IsOfOriginal,
	})
	if bucket, isBucket := s.(store.Bucket); isBucket {
		bucket = o.View.sharedBucket(o.URL, bucket)
		if s = bucket; o.Patient {
			s = bucket.WithListingRetries()
		}
	}
	if o.AsOf != "" {
		s = newAsOfStore(s, o)
	}
	return o.guardAgainstWrites(s), nil
}

// redactURL returns a URL without anything that may be a credential: the user information except for an SFTP user name,
// the query and the fragment.
func redactURL(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return "(a URL that can't be read)"
	}
	u.User = repourl.DisplayableUser(u)
	if u.RawQuery != "" {
		u.RawQuery = "…"
	}
	u.Fragment = ""
	return u.String()
}
