package repourl

import (
	"net/url"
	"path"
	"strings"
)

// CanonicalLocation returns a canonical form of a repository URL, without the parameters that don't affect where backups are
// stored. It returns "" if the URL can't be parsed.
func CanonicalLocation(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return ""
	}
	at := url.URL{Scheme: u.Scheme, User: DisplayableUser(u), Host: strings.ToLower(u.Host), Path: path.Clean("/" + u.Path)}
	if u.Scheme == "file" {
		at.Host = ""
	}
	server := url.Values{}
	for _, name := range []string{"endpoint", "storage_account"} {
		if value := u.Query().Get(name); value != "" {
			server.Set(name, strings.TrimSuffix(value, "/"))
		}
	}
	at.RawQuery = server.Encode()
	return at.String()
}
