package forge

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestRetries(t *testing.T) {
	exhausted := map[string]string{"Date": time.Unix(1000, 0).UTC().Format(http.TimeFormat), "X-RateLimit-Remaining": "0", "X-RateLimit-Reset": "1090"}
	for name, c := range map[string]struct {
		status, times  int
		header         map[string]string
		creates, fails bool
		delays         string
	}{
		"a short outage":       {status: 502, times: 2, delays: "[2s 4s]"},
		"a long outage":        {status: 503, times: 99, delays: "[2s 4s 8s 16s]", fails: true},
		"a primary rate limit": {status: 403, times: 1, header: exhausted, delays: "[1m30s]"},
		"a short Retry-After":  {status: 429, times: 1, header: map[string]string{"Retry-After": "20"}, creates: true, delays: "[20s]"},
		"a long Retry-After":   {status: 429, times: 1, header: map[string]string{"Retry-After": "3600"}, delays: "[]", fails: true},
		"no permission":        {status: 403, times: 1, delays: "[]", fails: true},
		"no second comment":    {status: 502, times: 1, creates: true, delays: "[]", fails: true},
	} {
		for _, kind := range []Kind{GitHub, GitLab, Gitea} {
			t.Run(name+" on "+string(kind), func(t *testing.T) {
				left := c.times
				server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if body, _ := io.ReadAll(r.Body); !strings.Contains(string(body), "the plan") {
						t.Errorf("the request's body is %q", body)
					}
					if left--; left >= 0 {
						for name, value := range c.header {
							w.Header().Set(name, value)
						}
						w.WriteHeader(c.status)
					}
					_, _ = io.WriteString(w, "{}")
				}))
				defer server.Close()
				var delays []time.Duration
				retrying := newTransport(io.Discard)
				retrying.timeAfter = func(d time.Duration) <-chan time.Time { delays = append(delays, d); return time.After(0) }
				client, err := newClientWithTransport(CIJob{Forge: kind, APIBaseURL: server.URL, RepositoryPathOrID: "team/swarm"}, "token", retrying)
				if err != nil {
					t.Fatal(err)
				}
				if c.creates {
					_, err = client.CreateComment(t.Context(), 1, "the plan")
				} else {
					err = client.EditComment(t.Context(), 1, 2, "the plan")
				}
				var failure *RequestError
				if (err != nil) != c.fails || errors.As(err, &failure) != c.fails || fmt.Sprint(delays) != c.delays {
					t.Errorf("got %v after the delays %v, want the delays %s", err, delays, c.delays)
				}
			})
		}
	}
}

func TestThereIsNoDefaultAddress(t *testing.T) {
	for kind, env := range map[Kind]map[string]string{
		GitHub: {"GITHUB_ACTIONS": "true", "GITHUB_REF": "refs/heads/main", "REQUEEN_ENVIRONMENT": "prod"},
		GitLab: {"GITLAB_CI": "true"},
		Gitea:  {"REQUEEN_FORGE": "forgejo"},
	} {
		job, err := DetectJob(func(name string) string { return env[name] })
		if job.Forge != kind || err == nil || !strings.Contains(err.Error(), "_URL") {
			t.Errorf("%s gives %s and %v", env, job.Forge, err)
		}
		if _, err := NewClient(job, "token", io.Discard); err == nil {
			t.Errorf("%s has a client without an address", kind)
		}
	}
}
