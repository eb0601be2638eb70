package swarmobjects

import (
	"encoding/base64"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"
)

// TestNoCommandIsTold: passwords stand in the command lines of databases and in those of health checks. What differs
// is told of them, also where the words are the same and their borders are not.
func TestNoCommandIsTold(t *testing.T) {
	told := func(command, args, test []string) map[string]string {
		s := swarm.Service{Spec: swarm.ServiceSpec{TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Command: command, Args: args,
			Healthcheck: &container.HealthConfig{Test: test}}}}}
		out := map[string]string{}
		for path, f := range (&Objects{}).ServiceSpec(&s).Fields {
			if strings.Contains(f.Value, "hunter2") {
				t.Errorf("%s shows a password: %s", path, f.Value)
			}
			out[path] = f.Value + f.SHA256
		}
		return out
	}
	was := told([]string{"sh", "-c", "db -p hunter2"}, []string{"--requirepass", "hunter2"}, []string{"CMD", "ping", "-phunter2"})
	for what, is := range map[string]map[string]string{
		"the command": told([]string{"sh", "-c", "db", "-p hunter2"}, []string{"--requirepass", "hunter2"}, []string{"CMD", "ping", "-phunter2"}),
		"an argument": told([]string{"sh", "-c", "db -p hunter2"}, []string{"--requirepass hunter2"}, []string{"CMD", "ping", "-phunter2"}),
		"the check":   told([]string{"sh", "-c", "db -p hunter2"}, []string{"--requirepass", "hunter2"}, []string{"CMD", "ping", "-phunter3"}),
	} {
		if maps.Equal(was, is) {
			t.Errorf("%s is another one, and the service is told as the same", what)
		}
	}
}

// TestSameConfigUnderAnotherID: a service for Windows logs on by what a config says. The config was made anew, and the
// service is the same.
func TestSameConfigUnderAnotherID(t *testing.T) {
	told := func(id string) map[string]string {
		s := swarm.Service{Spec: swarm.ServiceSpec{TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{
			Privileges: &swarm.Privileges{CredentialSpec: &swarm.CredentialSpec{Config: id}},
			Configs:    []*swarm.ConfigReference{{ConfigID: id, ConfigName: "gmsa", Runtime: &swarm.ConfigReferenceRuntimeTarget{}}}}}}}
		out := map[string]string{}
		for path, f := range (&Objects{}).ServiceSpec(&s).Fields {
			out[path] = f.Value + f.SHA256
		}
		return out
	}
	if was, is := told("c1"), told("c2"); !maps.Equal(was, is) {
		t.Errorf("it is told as %v, and was %v", is, was)
	}
}

// TestWhatPortsNeed: a port that each node publishes needs the ingress network, and no other service may have it on
// its own nodes either.
func TestWhatPortsNeed(t *testing.T) {
	port := func(mode swarm.PortConfigPublishMode, published uint32) swarm.PortConfig {
		return swarm.PortConfig{Protocol: "tcp", PublishMode: mode, TargetPort: 80, PublishedPort: published}
	}
	o := &Objects{Networks: []network.Inspect{{ID: "n1", Name: "ingress", Ingress: true}}}
	for _, c := range []struct {
		ports             []swarm.PortConfig
		everywhere, there []string
		needs             []string
	}{
		{[]swarm.PortConfig{port("ingress", 8080), port("host", 9100)}, []string{"8080/tcp"}, []string{"9100/tcp"}, []string{"network.ingress"}},
		{[]swarm.PortConfig{port("ingress", 0)}, nil, nil, []string{"network.ingress"}},
		{[]swarm.PortConfig{port("host", 80)}, nil, []string{"80/tcp"}, nil},
	} {
		s := o.ServiceSpec(&swarm.Service{Spec: swarm.ServiceSpec{EndpointSpec: &swarm.EndpointSpec{Ports: c.ports}}})
		if !slices.Equal(s.Ports, c.everywhere) || !slices.Equal(s.HostPorts, c.there) || !slices.Equal(s.Needs, c.needs) {
			t.Errorf("%+v: ports %q and %q, needs %q", c.ports, s.Ports, s.HostPorts, s.Needs)
		}
	}
}

// TestPortsThatTheSwarmHasChosen: nobody else can have them, and a service that is made anew gets others.
func TestPortsThatTheSwarmHasChosen(t *testing.T) {
	port := func(target, published uint32) swarm.PortConfig {
		return swarm.PortConfig{Protocol: "tcp", PublishMode: "ingress", TargetPort: target, PublishedPort: published}
	}
	s := (&Objects{}).ServiceSpec(&swarm.Service{Spec: swarm.ServiceSpec{EndpointSpec: &swarm.EndpointSpec{Ports: []swarm.PortConfig{port(80, 8080), port(81, 0)}}},
		Endpoint: swarm.Endpoint{Ports: []swarm.PortConfig{port(80, 8080), port(81, 30005)}}})
	if !slices.Equal(s.Ports, []string{"8080/tcp"}) || !slices.Equal(s.ChosenPorts, []string{"30005/tcp"}) {
		t.Errorf("asked for are %q, chosen %q", s.Ports, s.ChosenPorts)
	}
}

// TestDriversThatAreNeeded: no engine lists the log driver none, and each takes it.
func TestDriversThatAreNeeded(t *testing.T) {
	for driver, want := range map[string][]string{"none": nil, "loki:latest": {"log loki"}} {
		s := (&Objects{}).ServiceSpec(&swarm.Service{Spec: swarm.ServiceSpec{TaskTemplate: swarm.TaskSpec{LogDriver: &swarm.Driver{Name: driver}}}})
		if !slices.Equal(s.Drivers, want) {
			t.Errorf("%s: needed is %q", driver, s.Drivers)
		}
	}
}

// TestWhoseLoginIsHeld: a stack that is deployed with --with-registry-auth has one for its public images, too, which names
// nobody and can't expire.
func TestWhoseLoginIsHeld(t *testing.T) {
	for text, want := range map[string]bool{"": false, "{}": false, `{"serveraddress":"https://index.docker.io/v1/"}`: false,
		`{"username":"ci","password":"x"}`: true, `{"identitytoken":"x"}`: true, "unknown": true} {
		o := &Objects{RegistryAuth: map[string]string{"v1": base64.URLEncoding.EncodeToString([]byte(text))}}
		if have := o.ServiceSpec(&swarm.Service{ID: "v1"}).Login; have != want {
			t.Errorf("%q is a login: %t", text, have)
		}
	}
}

// Engine 29 drops the old field without an error. The service that comes back is the same as the backup's.
func TestNetworksOfTheOldField(t *testing.T) {
	o := &Objects{Networks: []network.Inspect{{ID: "n1", Name: "back"}}}
	var old swarm.Service
	old.Spec.Networks = []swarm.NetworkAttachmentConfig{{Target: "n1", Aliases: []string{"db"}, DriverOpts: map[string]string{"a": "b"}}} //nolint:staticcheck // as older services have it
	sent, err := o.For(o, &old)
	if err != nil {
		t.Fatal(err)
	}
	if attached := sent.TaskTemplate.Networks; sent.Networks != nil || len(attached) != 1 || attached[0].Target != "back" { //nolint:staticcheck // it is never sent
		t.Errorf("it is sent as %+v", sent)
	}
	if was, is := o.ServiceSpec(&old).Fields, o.ServiceSpec(&swarm.Service{Spec: *sent}).Fields; !maps.Equal(was, is) {
		t.Errorf("it was %v and is %v", was, is)
	}
}
