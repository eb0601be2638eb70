// Package keepalive keeps the HTTP connections to one Docker daemon open for a whole command, and sends queries over
// them together.
//
// It replaces the connection pool of net/http, which can't send a request before the previous one is answered. No answer
// is ever cached.
package keepalive
