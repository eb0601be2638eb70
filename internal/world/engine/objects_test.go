package engine

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// TestSameSecret goes by what an engine refuses first: the value, or the version.
func TestSameSecret(t *testing.T) {
	for said, want := range map[string]struct{ same, fails bool }{
		"rpc error: code = InvalidArgument desc = only updates to Labels are allowed": {},
		"rpc error: code = Unknown desc = update out of sequence":                     {same: true},
		"the swarm does not have a leader":                                            {fails: true},
	} {
		answers := healthy()
		answers["POST /secrets/s1/update"] = answer{status: 500, body: `{"message":"` + said + `"}`}
		same, err := newReplay(t, "1.51", answers).client().SameSecret(t.Context(), swarm.Secret{ID: "s1"}, []byte("value"))
		if same != want.same || (err != nil) != want.fails {
			t.Errorf("%s: %v, %v", said, same, err)
		}
	}
}

// TestSecretsAndConfigsComeBackWhole: without its template driver a service would read {{.Node.Hostname}}, and without
// its labels nobody would see which stack it belongs to.
func TestSecretsAndConfigsComeBackWhole(t *testing.T) {
	about := swarm.Annotations{Name: "shop_key", Labels: map[string]string{"team": "web"}}
	driver := &swarm.Driver{Name: "golang"}
	held := &swarmobjects.Objects{Secrets: []swarm.Secret{{ID: "old", Spec: swarm.SecretSpec{Annotations: about, Data: []byte("value"), Templating: driver}}},
		Configs: []swarm.Config{{ID: "old", Spec: swarm.ConfigSpec{Annotations: about, Data: []byte("value"), Templating: driver}}}}
	for _, kind := range []string{"secret", "config"} {
		request := "POST /" + kind + "s/create"
		answers := healthy()
		answers[request] = answer{status: 201, body: `{"ID":"new"}`}
		r := newReplay(t, "1.51", answers)
		if err := r.client().BringBack(t.Context(), held, kind, []Wanted{{ID: "old"}}); err != nil {
			t.Fatal(err)
		}
		const want = `{"Name":"shop_key","Labels":{"team":"web"},"Data":"dmFsdWU=","Templating":{"Name":"golang"}}`
		if sent := strings.TrimSpace(strings.Join(r.sent(request), "")); sent != want {
			t.Errorf("%s: asked for is\n%s\nwant\n%s", kind, sent, want)
		}
	}
}

// TestOwnSubnetsComeFirst: of a stack's networks one has lost its subnet to a colleague's, and gets another, which
// the swarm chooses: the first that is free. That is the old one of the next network of the same stack, unless
// that one is made before. An engine takes a network whose subnet is taken, and never starts what is in it.
func TestOwnSubnetsComeFirst(t *testing.T) {
	answers := healthy()
	answers["POST /networks/create"] = answer{status: 201, body: `{"Id":"new"}`}
	r := newReplay(t, "1.51", answers)
	held := &swarmobjects.Objects{}
	var list []Wanted
	for i := range 12 {
		id := fmt.Sprintf("n%02d", i)
		held.Networks = append(held.Networks, network.Inspect{ID: id, Name: "shop_" + id, Driver: "overlay", IPAM: network.IPAM{Config: []network.IPAMConfig{{Subnet: fmt.Sprintf("10.0.%d.0/24", i+1)}}}})
		list = append(list, Wanted{ID: id, OtherSubnet: i < 11})
	}
	if err := r.client().BringBack(t.Context(), held, "network", list); err != nil {
		t.Fatal(err)
	}
	for i, body := range r.sent("POST /networks/create") {
		if strings.Contains(body, "10.0.12.0/24") {
			if i > 0 {
				t.Errorf("%d networks could take 10.0.12.0/24 before the one that it belongs to was made", i)
			}
			return
		}
	}
	t.Error("no network has its own subnet")
}

// TestOwnPortsComeFirst: the swarm chooses the first free port from 30000 for some services. Another one publishes that.
func TestOwnPortsComeFirst(t *testing.T) {
	held := &swarmobjects.Objects{}
	var list []Wanted
	for id, published := range []uint32{0, 0, 30000} {
		held.Services = append(held.Services, swarm.Service{ID: fmt.Sprint(id), Spec: swarm.ServiceSpec{EndpointSpec: &swarm.EndpointSpec{
			Ports: []swarm.PortConfig{{TargetPort: 80, PublishedPort: published, PublishMode: swarm.PortConfigPublishModeIngress}}}}})
		list = append(list, Wanted{ID: fmt.Sprint(id)})
	}
	if own, others := OwnFirst(held, "service", list); len(own) != 1 || own[0].ID != "2" || len(others) != 2 {
		t.Errorf("first come %+v, then %+v", own, others)
	}
}

// TestNetworkOfThatNameIsThere: a network of that name was made since the plan, by a colleague, or by the same run
// before it was cut.
func TestNetworkOfThatNameIsThere(t *testing.T) {
	const encrypted = `"Options": {"encrypted": "", "com.docker.network.driver.overlay.vxlanid_list": "4097"}`
	overlay := network.Inspect{ID: "n1", Name: "shop_back", Driver: "overlay", Options: map[string]string{"encrypted": ""}}
	local := network.Inspect{ID: "n1", Name: "shop_back", Driver: "macvlan", Options: map[string]string{"parent": "eth1"}}
	for _, c := range []struct {
		name, there string
		held        network.Inspect
		taken       bool
	}{
		{"an open one", `"Driver": "overlay"`, overlay, true},
		{"one that leads out", `"Driver": "overlay", ` + encrypted, network.Inspect{ID: "n1", Name: "shop_back", Driver: "overlay", Internal: true, Options: overlay.Options}, true},
		{"one of another driver", `"Driver": "overlay"`, local, true},
		{"the same", `"Driver": "overlay", "Labels": {"team": "web"}, ` + encrypted, overlay, false},
		{"the same, not allocated yet", `"Driver": ""`, overlay, false},
		{"the same, which each node allocates", `"Driver": "macvlan"`, local, false},
	} {
		answers := healthy()
		answers["GET /networks"] = answer{body: `[{"Name": "shop_back", "Id": "n9", "Scope": "swarm", ` + c.there + `}]`}
		err := newReplay(t, "1.51", answers).client().BringBack(t.Context(), &swarmobjects.Objects{Networks: []network.Inspect{c.held}}, "network", []Wanted{{ID: "n1"}})
		if errors.Is(err, ErrTaken) != c.taken || !c.taken && err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// TestSubnetsOfANetwork: one of the subnets that a network had is taken, and the others stay. One that a colleague has
// taken since the plan is no network's: an engine makes it, and never starts what is in it.
func TestSubnetsOfANetwork(t *testing.T) {
	both := network.Inspect{ID: "n1", Name: "shop_net", Driver: "overlay", EnableIPv6: true, IPAM: network.IPAM{Config: []network.IPAMConfig{{Subnet: "10.0.3.7/24", Gateway: "10.0.3.1"}, {Subnet: "fd00:3::/64"}}}}
	for _, c := range []struct {
		name, there string
		w           Wanted
		want        string // what is asked for; "" for nothing
		taken       bool
	}{
		{"its own", `"other", "Id": "n9"`, Wanted{}, `[{"Subnet":"10.0.3.0/24","Gateway":"10.0.3.1"},{"Subnet":"fd00:3::/64"}]`, false},
		{"another for one", `"other", "Id": "n9", "IPAM": {"Config": [{"Subnet": "10.0.0.0/16"}]}`, Wanted{Subnets: []string{"10.7.0.0/24", "fd00:3::/64"}}, `[{"Subnet":"10.7.0.0/24"},{"Subnet":"fd00:3::/64"}]`, false},
		{"taken since", `"other", "Id": "n9", "IPAM": {"Config": [{"Subnet": "10.0.0.0/16"}]}`, Wanted{}, "", true},
		{"made since with another", `"shop_net", "Id": "n9", "EnableIPv6": true, "IPAM": {"Config": [{"Subnet": "10.9.0.0/24"}]}`, Wanted{}, "", true},
		{"made by the run that was cut", `"shop_net", "Id": "n9", "EnableIPv6": true, "IPAM": {"Config": [{"Subnet": "fd00:3::/64"}, {"Subnet": "10.0.3.0/24"}]}`, Wanted{}, "", false},
		{"made by the run that was cut, with the swarm's choice", `"shop_net", "Id": "n9", "EnableIPv6": true, "IPAM": {"Config": [{"Subnet": "10.9.0.0/24"}]}`, Wanted{OtherSubnet: true}, "", false},
	} {
		answers := healthy()
		answers["GET /networks"] = answer{body: `[{"Scope": "swarm", "Driver": "overlay", "Name": ` + c.there + `}]`}
		answers["POST /networks/create"] = answer{status: 201, body: `{"Id":"new"}`}
		r := newReplay(t, "1.51", answers)
		c.w.ID = "n1"
		err := r.client().BringBack(t.Context(), &swarmobjects.Objects{Networks: []network.Inspect{both}}, "network", []Wanted{c.w})
		sent := strings.Join(r.sent("POST /networks/create"), "")
		if errors.Is(err, ErrTaken) != c.taken || !c.taken && err != nil || (sent != "") != (c.want != "") || !strings.Contains(sent, c.want) {
			t.Errorf("%s: %v, asked for is %s", c.name, err, sent)
		}
	}
}

// TestNameThatIsStillInUse: a manager keeps its part of a network that was removed until the last task has stopped.
func TestNameThatIsStillInUse(t *testing.T) {
	answers := healthy()
	answers["POST /networks/create"] = answer{status: 409, body: `{"message":"network with name shop_net already exists"}`}
	err := newReplay(t, "1.51", answers).client().BringBack(t.Context(), &swarmobjects.Objects{Networks: []network.Inspect{{ID: "n1", Name: "shop_net"}}}, "network", []Wanted{{ID: "n1"}})
	expect(t, err, ErrNameInUse)
}

// TestAnUpdateChangesNoMore: a service gets another number of tasks back. Somebody has updated it with force since, and
// requeen has tied it to the node with its data until it runs there again. Without either its container would be
// replaced, on any node.
func TestAnUpdateChangesNoMore(t *testing.T) {
	answers := healthy()
	answers["GET /nodes"] = answer{body: allNodes}
	answers["GET /services"] = answer{body: `[{"ID": "s1", "Version": {"Index": 7}, "Spec": {"Name": "db", "Mode": {"Replicated": {"Replicas": 2}},
		"TaskTemplate": {"ContainerSpec": {"Image": "db:1@sha256:00"}, "ForceUpdate": 5, "Placement": {"Constraints": ["` + mark + `", "` + pinned + `"]}}}}]`}
	answers["POST /services/s1/update"] = answer{body: "{}"}
	for _, c := range []struct {
		name, constraint string
		stays            bool
	}{{"none", "", true}, {"another node", "node.id==m3", false}} {
		r := newReplay(t, "1.51", answers)
		spec := swarm.ServiceSpec{Annotations: swarm.Annotations{Name: "db"}, Mode: swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: ptr(uint64(1))}},
			TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: "db:1@sha256:00"}, ForceUpdate: 2}}
		if c.constraint != "" {
			spec.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{c.constraint}}
		}
		held := &swarmobjects.Objects{Services: []swarm.Service{{ID: "old", Spec: spec}}}
		if err := r.client().BringBack(t.Context(), held, "service", []Wanted{{ID: "old", Version: 7}}); err != nil {
			t.Fatal(err)
		}
		sent := r.sent("POST /services/s1/update")
		if len(sent) != 1 || !strings.Contains(sent[0], `"ForceUpdate":5`) || strings.Contains(sent[0], mark) != c.stays || strings.Contains(sent[0], pinned) != c.stays {
			t.Errorf("the backup has its tasks on %s; sent %q", c.name, sent)
		}
	}
}

// TestLoginOfAnUpdate: a service was moved to an image of another repository, with the login for that one. Its old image
// can't be pulled with it: not from a registry that knows another, nor from one that asks for none. Where the repository
// is the same, the login that is there is the newer one.
func TestLoginOfAnUpdate(t *testing.T) {
	for _, c := range []struct{ was, there, held, want string }{
		{"example.com:5000/app:1", "other.example.com:5000/app:2", "old login", "old login"},
		{"example.com:5000/app:1", "example.com:5000/app:2@sha256:01", "old login", ""},
		{"nginx:1", "example.com:5000/app:2", "", nobody},
		{"nginx:1", "docker.io/team/nginx:2", "", ""},
		{"example.com:5000/app:1", "example.com:5000/other:1", "", ""},
	} {
		answers := healthy()
		answers["GET /services"] = answer{body: `[{"ID": "s1", "Version": {"Index": 7}, "Spec": {"Name": "app", "TaskTemplate": {"ContainerSpec": {"Image": "` + c.there + `"}}}}]`}
		answers["POST /services/s1/update"] = answer{body: "{}"}
		r := newReplay(t, "1.51", answers)
		held := &swarmobjects.Objects{RegistryAuth: map[string]string{"old": c.held}, Services: []swarm.Service{{ID: "old", Spec: swarm.ServiceSpec{
			Annotations: swarm.Annotations{Name: "app"}, TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: c.was}}}}}}
		if err := r.client().BringBack(t.Context(), held, "service", []Wanted{{ID: "old", Version: 7}}); err != nil {
			t.Fatal(err)
		}
		if len(r.sent("POST /services/s1/update")) != 1 || r.login() != c.want {
			t.Errorf("from %s back to %s: the login is %q, want %q", c.there, c.was, r.login(), c.want)
		}
	}
}

// TestServiceThatIsBeingUpdated: a release goes wrong, and its update is paused between plan and apply, which gives the
// service another version. The old release comes back all the same; over another one that a colleague has deployed it
// does not.
func TestServiceThatIsBeingUpdated(t *testing.T) {
	for image, replaced := range map[string]bool{"app:2": true, "app:3": false} {
		answers := healthy()
		service := func(version int, image string) answer {
			return answer{body: fmt.Sprintf(`[{"ID": "s1", "Version": {"Index": %d}, "Spec": {"Name": "app", "TaskTemplate": {"ContainerSpec": {"Image": "%s"}}}}]`, version, image)}
		}
		then, first := service(8, image), service(7, "app:2")
		first.next = &then
		answers["GET /services"] = first
		answers["POST /services/s1/update"] = answer{body: "{}"}
		r := newReplay(t, "1.51", answers)
		held := &swarmobjects.Objects{Services: []swarm.Service{{ID: "old", Spec: swarm.ServiceSpec{Annotations: swarm.Annotations{Name: "app"}, TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: "app:1"}}}}}}
		now, err := r.client().Objects(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		planned := now.Awake().ServiceSpec(&now.Services[0])
		err = r.client().BringBack(t.Context(), held, "service", []Wanted{{ID: "old", Version: planned.Version, Replaces: planned.Digest()}})
		if sent := len(r.sent("POST /services/s1/update")); (sent == 1) != replaced || errors.Is(err, ErrTaken) == replaced || replaced && err != nil {
			t.Errorf("%s is there: %d updates, %v", image, sent, err)
		}
	}
}
