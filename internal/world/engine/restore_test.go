package engine

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/state"
)

// TestWithholdAndReleaseService: what a service waits for is written before its tasks are
// taken away, and is gone with the record of its scale.
func TestWithholdAndReleaseService(t *testing.T) {
	const waits = "r1 b1 local fill volume.pgdata"
	update := func(t *testing.T, labels, mode string, act func(*Client) error) []map[string]any {
		t.Helper()
		l := newLiving(t, labels, mode, "")
		if err := act(l.client()); err != nil {
			t.Fatal(err)
		}
		return l.specs[2:]
	}
	sent := update(t, "", replicated, func(c *Client) error { return c.WithholdService(t.Context(), "web", waits, "3") })
	if len(sent) != 2 || at(sent[0], "Labels").(map[string]any)[state.ScaleWaitsLabel] != waits || at(sent[0], "Mode.Replicated.Replicas") != 3.0 ||
		at(sent[1], "Labels").(map[string]any)[state.ScaleLabel] != "3" || at(sent[1], "Mode.Replicated.Replicas") != 0.0 {
		t.Errorf("withholding sent %v", sent)
	}
	sent = update(t, `, "io.requeen.scale": "3", "io.requeen.scale-waits": "`+waits+`"`, `"Replicated": {"Replicas": 0}`,
		func(c *Client) error { return c.WithholdService(t.Context(), "web", waits, "3") })
	if len(sent) != 0 {
		t.Errorf("one that is withheld is sent %v", sent)
	}
	sent = update(t, `, "io.requeen.scale": "3", "io.requeen.scale-waits": "`+waits+`"`, `"Replicated": {"Replicas": 0}`,
		func(c *Client) error { return c.ReleaseService(t.Context(), "web", "", "", "r1") })
	if _, waits := at(sent[0], "Labels").(map[string]any)[state.ScaleWaitsLabel]; waits || at(sent[0], "Mode.Replicated.Replicas") != 3.0 {
		t.Errorf("released as %v: a run that is cut here leaves a service that runs and waits", sent[0])
	}
	for _, spec := range sent[1:] { // the second is what docker service rollback leads to
		if diff := cmp.Diff(map[string]any{"com.docker.stack.namespace": "shop"}, at(spec, "Labels")); diff != "" || at(spec, "Mode.Replicated.Replicas") != 3.0 {
			t.Errorf("released as %v", spec)
		}
	}
	sent = update(t, `, "io.requeen.scale-waits": "`+waits+`"`, replicated, func(c *Client) error { return c.ReleaseService(t.Context(), "web", "", "", "r1") })
	if len(sent) != 2 || len(at(sent[0], "Labels").(map[string]any)) != 1 || len(at(sent[1], "Labels").(map[string]any)) != 1 {
		t.Errorf("one with its tasks is released as %v", sent)
	}
	sent = update(t, `, "io.requeen.scale": "3", "io.requeen.scale-waits": "`+waits+`"`, `"Replicated": {"Replicas": 0}`,
		func(c *Client) error { return c.ReleaseService(t.Context(), "web", "", "", "r0") })
	if len(sent) != 0 {
		t.Errorf("one that waits for another restore begins without its data: sent %v", sent)
	}
}

func TestATaskThatStartsOrEndsIsNoStrangeProcess(t *testing.T) {
	r := newReplay(t, "1.51", map[string]answer{"GET /containers/json": {body: `[
		{"Id": "c1", "Names": ["/db.1.x"], "State": "created", "Labels": {"com.docker.swarm.service.name": "db"}},
		{"Id": "c2", "Names": ["/db.1.y"], "State": "exited", "Labels": {"com.docker.swarm.service.name": "db"}},
		{"Id": "c3", "Names": ["/job"], "State": "exited"}]`}})
	listing, err := r.client().ListAllContainers(t.Context())
	users, others := listing.UsersIn([]string{"docker-c1.scope", "docker-c2.scope", "docker-c3.scope", "cron.service"})
	if diff := cmp.Diff([]User{{Name: "db.1.x", Service: "db"}, {Name: "db.1.y", Service: "db"}}, users); diff != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	if diff := cmp.Diff([]string{"docker-c3.scope", "cron.service"}, others); diff != "" {
		t.Errorf("the others (-want +got):\n%s", diff)
	}
	if asked := r.asked[len(r.asked)-1]; !strings.Contains(asked, "all=1") {
		t.Errorf("only running containers are listed: %s", asked)
	}
}

func TestUsers(t *testing.T) {
	r := newReplay(t, "1.51", map[string]answer{"GET /containers/json": {body: `[
		{"Id": "c1", "Names": ["/db.1.x"], "Labels": {"com.docker.swarm.service.name": "db"}, "Mounts": [{"Type": "volume", "Name": "pgdata", "Source": "/var/lib/docker/volumes/pgdata/_data", "Destination": "/data"}]},
		{"Id": "c2", "Names": ["/psql"], "Mounts": [{"Type": "bind", "Source": "/var/lib/docker/volumes/pgdata", "Destination": "/in"}]},
		{"Id": "c3", "Names": ["/inside"], "Mounts": [{"Type": "bind", "Source": "/var/lib/docker/volumes/pgdata/_data/base", "Destination": "/in"}]},
		{"Id": "c4", "Names": ["/other"], "Mounts": [{"Type": "volume", "Name": "pgdata2", "Source": "/var/lib/docker/volumes/pgdata2/_data", "Destination": "/data"}]},
		{"Id": "c5", "Names": ["/agent"], "Mounts": [{"Type": "bind", "Source": "/var/lib/docker/volumes", "Destination": "/volumes", "RW": true}]},
		{"Id": "c6", "Names": ["/watch"], "Mounts": [{"Type": "bind", "Source": "/", "Destination": "/rootfs"}]},
		{"Id": "c7", "Names": ["/files"], "Mounts": [{"Type": "bind", "Source": "/srv", "Destination": "/srv", "RW": true}]},
		{"Id": "c8", "Names": ["/reads"], "Mounts": [{"Type": "bind", "Source": "/srv/app", "Destination": "/srv"}]}]`}})
	asText := func(context.Context, string, []string) (map[string]string, error) { return nil, nil }
	got, err := r.client().Users(t.Context(), "pgdata", "/var/lib/docker/volumes/pgdata/_data", asText)
	want := []User{{Name: "db.1.x", Service: "db"}, {Name: "inside"}, {Name: "psql"}}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	got, err = r.client().Users(t.Context(), "", "/srv/app", asText)
	if diff := cmp.Diff([]User{{Name: "files"}, {Name: "reads"}}, got); diff != "" || err != nil {
		t.Errorf("of a directory: %v (-want +got):\n%s", err, diff)
	}
}

// TestUsersBehindLinks: a container that mounts a link to the directory, or to one above
// it, uses it. Where the host does not tell what is the same, nobody is said to be none.
func TestUsersBehindLinks(t *testing.T) {
	r := newReplay(t, "1.51", map[string]answer{"GET /containers/json": {body: `[
		{"Id": "c1", "Names": ["/db"], "Mounts": [{"Type": "bind", "Source": "/data/pg", "Destination": "/data", "RW": true}]},
		{"Id": "c2", "Names": ["/above"], "Mounts": [{"Type": "bind", "Source": "/data", "Destination": "/data", "RW": true}]},
		{"Id": "c3", "Names": ["/other"], "Mounts": [{"Type": "bind", "Source": "/data2/pg", "Destination": "/data", "RW": true}]}]`}})
	links := map[string]string{"/data/pg": "/srv/pg", "/data": "/srv", "/data2/pg": "/mnt/disk2/pg"}
	got, err := r.client().Users(t.Context(), "", "/srv/pg", func(_ context.Context, place string, dirs []string) (map[string]string, error) {
		if len(dirs) != len(links) || place != "/srv/pg" {
			t.Errorf("asked of %s and %v", place, dirs)
		}
		return links, nil
	})
	if diff := cmp.Diff([]User{{Name: "above"}, {Name: "db"}}, got); diff != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	silent := errors.New("no answer")
	if _, err := r.client().Users(t.Context(), "", "/srv/pg", func(context.Context, string, []string) (map[string]string, error) { return nil, silent }); !errors.Is(err, silent) {
		t.Errorf("got %v", err)
	}
}
