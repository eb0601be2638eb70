package engine

import (
	"context"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// filedAs returns a search that finds NODE:HOSTNAME pairs in the volume mq, the oldest first.
func filedAs(pairs string, reported *string) DataHostnameFinder {
	h := DataHostnameFinder{Report: func(k DataHostnameNotice) { *reported = "<" + k.HostnameInData + ">" }}
	for i, pair := range strings.Fields(pairs) {
		node, hostname, _ := strings.Cut(pair, ":")
		h.foundDirectories = append(h.foundDirectories, ErlangDataDirectory{Mount: WritableMount{Source: "mq"}, Name: "rabbit@" + hostname, ChangedAt: float64(i), NodeHostname: node})
	}
	h.Search = func(context.Context, []WritableMount) ([]ErlangDataDirectory, error) { return h.foundDirectories, nil }
	return h
}

func TestAServiceGetsTheHostnameOfItsData(t *testing.T) {
	const byNode = "{{.Node.Hostname}}"
	for name, c := range map[string]struct {
		deployed, env, found, want string
		replicas                   uint64
		readOnly                   bool
	}{
		"no such data":      {deployed: byNode},
		"the last task's":   {found: "a:bbbbbbbbbbbb a:aaaaaaaaaaaa", want: "<aaaaaaaaaaaa>"},
		"another host":      {deployed: byNode, found: "new:old", want: "<old>"},
		"the same host":     {deployed: byNode, found: "old.example:old"},
		"a longer name":     {deployed: byNode, found: "node10:node1", want: "<node1>"},
		"a fixed hostname":  {deployed: "mq", found: "a:other"},
		"a fixed node name": {env: "RABBITMQ_NODENAME=rabbit@mq", found: "a:mq"},
		"a reader":          {readOnly: true, found: "a:aaaaaaaaaaaa"},
		"slots":             {deployed: "{{.Service.Name}}-{{.Task.Slot}}", replicas: 2, found: "a:mq-1 a:mq-2"},
		"one of two hosts":  {deployed: byNode, replicas: 2, found: "a:a c:b", want: `<{{if eq .Node.Hostname "c"}}b{{else}}{{.Node.Hostname}}{{end}}>`},
		"tasks on one host": {replicas: 2, found: "a:aaaaaaaaaaaa a:bbbbbbbbbbbb", want: "<>"},
	} {
		task := &swarm.ContainerSpec{Hostname: c.deployed, Env: []string{c.env}, Mounts: []mount.Mount{{Type: mount.TypeVolume, Source: "mq", ReadOnly: c.readOnly}}}
		spec := swarm.ServiceSpec{Annotations: swarm.Annotations{Name: "mq"}, TaskTemplate: swarm.TaskSpec{ContainerSpec: task},
			Mode: swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: &c.replicas}}}
		var got string
		isChanged := filedAs(c.found, &got).setServiceHostnameFromData(&spec)
		if got != c.want || isChanged != (len(got) > 2) || isChanged && "<"+task.Hostname+">" != got {
			t.Errorf("%s: reported %q, want %q; the hostname is %q", name, got, c.want, task.Hostname)
		}
		if filedAs("z:second", &got).setServiceHostnameFromData(&spec); isChanged && !strings.Contains(task.Hostname, "second") {
			t.Errorf("%s: a second restore leaves %q", name, task.Hostname)
		}
		if (&swarmobjects.Objects{Services: []swarm.Service{{Spec: spec}}}).Awake(); task.Hostname != c.deployed || len(spec.Labels) > 0 {
			t.Errorf("%s: a comparison sees %q and %v", name, task.Hostname, spec.Labels)
		}
	}
}

func TestAFixedHostnameStaysAndIsReportedIfItHidesTheData(t *testing.T) {
	for found, want := range map[string]string{"": "", "a:mq": "", "a:mq a:old": "", "a:mq.example": "", "a:localhost": "", "a:older a:old": "<old>"} {
		task := &swarm.ContainerSpec{Hostname: "mq", Mounts: []mount.Mount{{Type: mount.TypeVolume, Source: "mq", Target: "/var/lib/rabbitmq"}}}
		var got string
		if filedAs(found, &got).setServiceHostnameFromData(&swarm.ServiceSpec{TaskTemplate: swarm.TaskSpec{ContainerSpec: task}}) || got != want || task.Hostname != "mq" {
			t.Errorf("%q: reported %q, want %q; the hostname is %q", found, got, want, task.Hostname)
		}
	}
}
