package repository

import (
	"net/url"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/repourl"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/azure"
	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/gcs"
	"github.com/requeen/requeen/internal/repository/store/s3"
	"github.com/requeen/requeen/internal/repository/store/sftp"
)

// storages open a store by the scheme of its URL. Nothing else in this package knows their kinds.
var storages = map[string]func(store.Options) store.Store{
	"file":   file.Open,
	"sftp":   sftp.Open,
	"s3":     s3.Open,
	"gs":     gcs.Open,
	"azblob": azure.Open,
}

func openStore(o Options) (store.Store, error) {
	u, wrong := repourl.Parse(o.URL)
	for _, p := range wrong {
		if !p.Untidy && !p.Odd { // a path that is typed may have // or ..
			return nil, &repoerr.Error{Kind: repoerr.ErrURL, Code: diag.RepositoryUnusable, What: strings.ToLower(p.Text[:1]) + p.Text[1:], URL: redact(o.URL),
				Why: "Backups can be neither stored there nor found", Remedy: p.Remedy}
		}
	}
	if strings.HasPrefix(o.AsOf, "/") {
		u.Path, u.RawPath, o.Seen, o.NoNewBackups = o.AsOf, "", "", true
	}
	open := o.OpenStore
	if open == nil {
		open = storages[u.Scheme]
	}
	s := open(store.Options{URL: u, Shown: redact(o.URL), Seen: o.Seen, NoNewBackups: o.NoNewBackups, Patient: o.Patient})
	if o.AsOf != "" {
		s = openPast(s, o)
	}
	return s, nil
}

// redact takes credentials out of a URL: the password, and parameters, which
// for some schemes carry keys.
func redact(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return "(a URL that can't be read)"
	}
	u.User = repourl.Login(u)
	if u.RawQuery != "" {
		u.RawQuery = "…"
	}
	u.Fragment = ""
	return u.String()
}
