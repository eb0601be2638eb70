package drill

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

func TestDrillSubject(t *testing.T) {
	service := func(name, image, rest string) string {
		return fmt.Sprintf(`{"Spec":{"Name":%q,"Mode":{"Replicated":{"Replicas":1}},"TaskTemplate":{"Networks":[{"Target":"net"}],"ContainerSpec":{"Image":%q%s}}}},`, name, image, rest)
	}
	var objects swarmobjects.Objects
	if err := json.Unmarshal([]byte("["+
		service("web", "box:1", `,"Env":["DB_HOST=db"],"Mounts":[{"Type":"bind","Source":"/etc/panel/web"},{"Type":"volume","Source":"cache"}]`)+
		service("db", "box:1", `,"Mounts":[{"Type":"volume","Source":"rows"}]`)+
		service("dokploy", "box:1", "")+service("dokploy-postgres", "box:1", `,"Mounts":[{"Type":"volume","Source":"rows"}]`)+
		service("agent", "box:1", `,"Mounts":[{"Type":"bind","Source":"/"}]`)+
		service("unread", "box:1", `,"Mounts":[{"Type":"volume","Source":"unread"}]`)+
		service("vpn", "box:1", `,"CapabilityAdd":["CAP_NET_ADMIN"]`)+
		service("pulled", "nginx:1", "")+service("lost", "lost:1", "")+service("built", "localhost/built:1", "")+"{}]"), &objects.Services); err != nil {
		t.Fatal(err)
	}
	contents := newBackupApplications(state.Backup{Data: []state.BackupData{
		{Kind: state.DataImage, Name: "box:1", Image: &state.BackupImage{Reference: "box:1"}},
		{Kind: state.DataImage, Name: "lost:1", Missing: true},
		{Kind: state.DataDirectory, Name: "/etc/panel", Application: "panel"},
		{Kind: state.DataVolume, Name: "declared", Volume: "rows"},
		{Kind: state.DataVolume, Name: "unread", Missing: true},
	}}, &objects, nil)
	for name, want := range map[string]string{
		"web":     "[image.box:1 volume.declared directory./etc/panel] [] [] [] [web runs without the content of cache]",
		"dokploy": "[image.box:1 volume.declared] [] [] [] []",
		"agent":   "[image.box:1] [] [] [] [agent runs without /]",
		"unread":  "[image.box:1] [volume.unread] [] [] [unread runs without the content of unread]",
		"vpn":     "[] [] [] [vpn needs the capability NET_ADMIN] []",
		"pulled":  "[] [] [nginx:1] [] []",
		"lost":    "[] [the image lost:1] [] [] []",
		"built":   "[] [the image localhost/built:1] [] [] []",
	} {
		s := contents.SelectForDrill(name)
		if got := fmt.Sprint(lists.Map(s.Backup.Data, state.BackupData.ID), s.MissingFromBackup, s.RegistryOnlyImages, s.SkippedWorkloadPhrases, s.OmittedMountPhrases); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}

func TestADrillIgnoresANeighboursDatabase(t *testing.T) {
	c := BackupApplications{backup: state.Backup{Data: []state.BackupData{{Kind: state.DataDirectory, Name: "/etc/panel",
		Instances: []state.Instance{{Directory: "./db/data"}}, Contents: []state.Contents{{Name: "db"}}}}}}
	for _, name := range []string{"web", "db"} {
		mounts := []state.DataMount{{Type: state.MountBind, Source: "/etc/panel/" + name}}
		c.workloads = append(c.workloads, Workload{ApplicationName: name, Application: state.Application{Name: name, Replicas: 1, Mounts: mounts}})
	}
	for name, want := range map[string]bool{"web": false, "db": true} {
		s := c.SelectForDrill(name)
		if isCounted := len(s.Backup.Data[0].Contents) > 0; isCounted != want || s.WorkloadsToStart[0].IsDatabase != want {
			t.Errorf("%s: %+v", name, s)
		}
	}
}

func TestALogNamesUpstreams(t *testing.T) {
	var c BackupApplications
	for name, network := range map[string]string{"proxy": "edge", "git": "edge", "wiki": "edge", "shop": "edge", "hidden": "other"} {
		c.dependencyCandidates = append(c.dependencyCandidates, applications.Workload{Application: name, NamesByNetwork: map[string][]string{network: {name + "_web"}}})
	}
	proxy := Workload{ApplicationName: "proxy"}
	if got := newEffects(reach.Options{Pool: new(host.Pool)}).FindUpstreamApplications(t.Context(), "m1", &c, proxy, []string{`host not found in upstream "git_web:3000"`, "bad address 'wiki_web'", "bad address 'hidden_web'"}); fmt.Sprint(got) != "[git wiki]" {
		t.Error(got)
	}
}

func TestFingerprint(t *testing.T) {
	const services = `[{"ID":"one","Spec":{"Name":"web","Mode":{"Replicated":{"Replicas":1}},"TaskTemplate":{"ForceUpdate":1,"ContainerSpec":{"Image":"box:1","Env":["A=1"]}}}},
		{"Spec":{"Name":"other","TaskTemplate":{"ContainerSpec":{"Env":["B=1"]}}}}]`
	const manifest = `{"id":"monday","stored":[{"name":"password1","snapshot":{"repository":"restic1","id":"snapshot1"}}],
		"data":[{"kind":"image","name":"box:1","object":"password1","image":{"reference":"box:1","id":"sha256:1"}}]}`
	afterChange := func(text string) string {
		var objects swarmobjects.Objects
		var b state.Backup
		change := strings.NewReplacer(text, text+"2").Replace
		if err := errors.Join(json.Unmarshal([]byte(change(services)), &objects.Services), json.Unmarshal([]byte(change(manifest)), &b)); err != nil {
			t.Fatal(err)
		}
		return newBackupApplications(b, &objects, nil).SelectForDrill("web").Fingerprint("/", change("teapot"))
	}
	for text, counts := range map[string]bool{"A=1": true, "sha256:1": true, "restic1": true, "teapot": true,
		"B=1": false, "password1": false, "snapshot1": false, `"Replicas":1`: false, `"ForceUpdate":1`: false} {
		if hasChanged := afterChange(text) != afterChange("monday"); hasChanged != counts {
			t.Errorf("a change of %s changes the fingerprint: %v", text, hasChanged)
		}
	}
}
