package ui

import (
	"crypto/rand"
	"crypto/subtle"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
)

// Server serves the web interface below a secret, random path, and only to requests for a loopback host name.
type Server struct {
	store          Store
	token          string
	singleUseToken atomic.Pointer[string]
}

// NewServer returns a server with a new token.
func NewServer(store Store) *Server { return &Server{store: store, token: rand.Text()} }

// SecretPath returns the path of the overview. It is a secret.
func (s *Server) SecretPath() string { return "/" + s.token + "/" }

// SingleUsePath returns a single-use path that redirects to the overview. It is safe to put on a command line, which other
// users can read.
func (s *Server) SingleUsePath() string {
	ticket := rand.Text()
	s.singleUseToken.Store(&ticket)
	return "/" + ticket
}

// IsLoopback reports whether a host, with or without a port, is "localhost" or a loopback address. It does not consult
// DNS.
func IsLoopback(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	ip, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return host == "localhost" || err == nil && ip.IsLoopback()
}

func isSameSecret(secret, given string) bool {
	return subtle.ConstantTimeCompare([]byte(secret), []byte(given)) == 1
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	for name, value := range map[string]string{
		"Content-Security-Policy":      contentSecurityPolicy() + "; frame-ancestors 'none'",
		"X-Content-Type-Options":       "nosniff",
		"Referrer-Policy":              "no-referrer",
		"Cache-Control":                "no-store",
		"Cross-Origin-Resource-Policy": "same-origin",
	} {
		w.Header().Set(name, value)
	}
	token, name, hasSlash := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	ticket := s.singleUseToken.Load()
	switch {
	case !IsLoopback(r.Host):
		http.Error(w, fmt.Sprintf("This page is served only as localhost, not as %q.", r.Host), http.StatusForbidden)
	case isSameSecret(s.token, token) && hasSlash:
		(&authorizedRequest{store: s.store, w: w, Request: r}).serve(name)
	case isSameSecret(s.token, token), ticket != nil && isSameSecret(*ticket, token) &&
		s.singleUseToken.CompareAndSwap(ticket, nil):
		http.Redirect(w, r, s.SecretPath(), http.StatusSeeOther)
	default:
		http.Error(w, "This address is not valid any more. Open the one that requeen ui has printed.", http.StatusForbidden)
	}
}
