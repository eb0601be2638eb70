package repourl

import (
	"net/url"
	"path"
	"strings"
)

// Location returns a URL in one form, without the parameters that do not change where backups are stored.
// It is empty for a URL that can't be read.
func Location(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return ""
	}
	at := url.URL{Scheme: u.Scheme, User: Login(u), Host: strings.ToLower(u.Host), Path: path.Clean("/" + u.Path)}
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
