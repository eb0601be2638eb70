package execution

import (
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/plan/document"
)

func reportedBy(compare func(*backupComparison)) string {
	c := &backupComparison{Comparison: document.Comparison{Backup: "B"}}
	compare(c)
	return strings.Join(lists.Map(c.tasks, func(h document.Hazard) string { return h.Text + " " + h.Task.Commands }), "\n")
}

func TestComparedService(t *testing.T) {
	const bind = "bind /srv/web -> /etc/web"
	spec := func(change string) state.Spec {
		s := state.Spec{Kind: "service", Name: "web", Fields: map[string]state.SpecField{}}
		for _, field := range []string{"image=web:1@sha256:aa", "ports=80 -> 80/tcp ingress", "mounts=" + bind + ", volume -> /data", change} {
			path, value, _ := strings.Cut(field, "=")
			s.Fields[path] = state.SpecField{Value: value}
		}
		return s
	}
	named := "volume " + state.ServiceVolume{Service: "web", Target: "/data"}.Named() + " -> /data"
	for change, want := range map[string]string{
		"image=web:1":                                "",
		"constraints=node.hostname==new":             "",
		"mounts=" + bind + ", " + named:              "",
		"mounts=" + named:                            "mounts",
		"mounts=" + bind + ", volume other -> /data": "mounts",
		"ports=":       "ports",
		"env.MODE=new": "env.MODE",
	} {
		if want != "" {
			want = "Service web differs from the backup in " + want + ". requeen apply -restore=B -only=service.web"
		}
		if got := reportedBy(func(c *backupComparison) { c.compareService(spec(""), spec(change)) }); got != want {
			t.Errorf("%s: got %q, want %q", change, got, want)
		}
	}
}

func TestComparedContainer(t *testing.T) {
	const held = `{"Id": "aaaaaaaaaaaa11", "Image": "sha256:1", "Config": {"Env": ["KEY=hunter2"]},
		"HostConfig": {"RestartPolicy": {"Name": "always"}, "Memory": 64000000, "NanoCpus": 1500000000, "Binds": ["/srv/a:/a"], "PortBindings": {"80/tcp": [{"HostPort": "80"}]}},
		"NetworkSettings": {"Networks": {"back": {"Aliases": ["db", "aaaaaaaaaaaa"]}}}}`
	const differs = "Container wiki differs from the backup in %s. requeen apply -restore=B -only=container.wiki@m1"
	const updated = "Container wiki differs from the backup in its restart policy or limits. docker update %s wiki"
	spec := func(text string) state.Spec { return engine.Definition{Container: []byte(text)}.ComparableSpec("wiki") }
	for _, c := range []struct{ was, is, want string }{
		{"aaaaaaaaaaaa", "bbbbbbbbbbbb", ""},
		{"sha256:1", "sha256:2", ""},
		{`"back":`, `"newer": {}, "back":`, ""},
		{"hunter2", "other", fmt.Sprintf(differs, "env.KEY")},
		{`[{"HostPort": "80"}]`, "[]", fmt.Sprintf(differs, "ports.80/tcp")},
		{"/srv/a", "/srv/b", fmt.Sprintf(differs, "mounts")},
		{"always", "no", fmt.Sprintf(updated, "--restart always")},
		{"000000,", "00000,", fmt.Sprintf(updated, "--cpus 1.5 --memory 64000000 --memory-swap 128000000")},
		{"back", "front", "Container wiki is not on the network back. docker network connect --alias db back wiki"},
		{held, "", "Container wiki is gone. requeen apply -restore=B -only=container.wiki@m1"},
	} {
		got := reportedBy(func(o *backupComparison) {
			o.compareContainer(document.ComparedContainer{Source: "container.wiki@m1", Node: "m1"}, spec(held), spec(strings.ReplaceAll(held, c.was, c.is)))
		})
		if got != c.want {
			t.Errorf("%s becomes %s: got %q, want %q", c.was, c.is, got, c.want)
		}
	}
}
