package traefik

import (
	"strings"
	"testing"
)

func TestOnlyMissingMiddlewaresComeBack(t *testing.T) {
	const route = "http: {routers: {shop: {middlewares: [https, shop@file, sso@docker]}}}"
	const old = "http: {middlewares: {https: {v: old}, shop: {v: old}, removed: {v: old}}}"
	for current, want := range map[string]string{
		"http: {middlewares: {https: {v: new}, blog: {v: new}}}\ntls: [a]": "http: middlewares: blog: {v: new} https: {v: new} shop: {v: old} tls: [a]",
		"http:": "http: middlewares: https: {v: old} shop: {v: old}",
		old:     old,
	} {
		got, err := MergeMiddlewares([]byte(current), []byte(old), MissingMiddlewares([]byte(route), []byte(current)))
		if err != nil || strings.Join(strings.Fields(string(got)), " ") != want {
			t.Errorf("%s becomes %s (%v), want %s", current, got, err, want)
		}
	}
}
