package engine

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// In these definitions "kept" marks a value that must pass the filter, and "real" one that must not.
const mountsToFilter = `[{"Type":"volume","Source":"kept","VolumeOptions":{"DriverConfig":{"Name":"real","Options":{"device":"/real"}}}},
	{"Type":"bind","Source":"/srv/kept/{{.Task.Slot}}","BindOptions":{"Propagation":"real"}}, {"Type":"cluster","Source":"real"},
	{"Type":"bind","Source":"/var/run/docker.sock","Target":"/real"}, {"Type":"bind","Source":"/","Target":"/real"},
	{"Type":"bind","Source":"/srv/../dev/real"}, {"Type":"bind","Source":"/{{.Service.Name}}/real"}]`

func expectFiltered[T any](t *testing.T, text string, filter func(T) T) {
	t.Helper()
	var value T
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	out, err := json.Marshal(filter(value))
	if err != nil || strings.Contains(string(out), "real") || strings.Count(string(out), "kept") != strings.Count(text, "kept") {
		t.Errorf("%v: %s", err, out)
	}
}

func TestIsolatedServicesHaveNothingOfTheHost(t *testing.T) {
	expectFiltered(t, `{"Predefined":{"h":"host"}, "Networks":[{"Name":"kept","Driver":"real","Options":{"parent":"real"},"ConfigFrom":{"Network":"real"}}], "Services":[
		{"Spec":{"Name":"web","Mode":{"Replicated":{"Replicas":1}},"EndpointSpec":{"Ports":[{"Name":"real"}]},"TaskTemplate":{"LogDriver":{"Name":"real"},"Placement":{"Constraints":["real"]},
			"Networks":[{"Target":"kept","Aliases":["kept"]}], "ContainerSpec":{"Env":["kept"],"CapabilityAdd":["CAP_CHOWN","CAP_IPC_LOCK"],"Privileges":{"Seccomp":{"Mode":"real"}},"Mounts":`+mountsToFilter+`}}}},
		{"Spec":{"Name":"real1","TaskTemplate":{"ContainerSpec":{"CapabilityAdd":["CAP_SYS_ADMIN"]}}}},
		{"Spec":{"Name":"real2","TaskTemplate":{"ContainerSpec":{},"Networks":[{"Target":"h"}]}}},
		{"Spec":{"Name":"real3","TaskTemplate":{"Runtime":"plugin"}}}]}`, func(held *swarmobjects.Objects) *swarmobjects.Objects {
		out, restrictions := IsolateObjectsForDrill(held)
		if len(out.Tasks["web"]) != 1 || len(restrictions["web"].DeniedHostResources) != 5 {
			t.Errorf("web is awaited with %v, and restricted by %v", out.Tasks, restrictions["web"])
		}
		return out
	})
}

func TestIsolatedContainersHaveNothingOfTheHost(t *testing.T) {
	filter := func(d Definition) Definition {
		d, _ = d.IsolateForDrill()
		return d
	}
	expectFiltered(t, `{"volumes":[{"Name":"kept","Driver":"real","Options":{"o":"real"}}], "networks":[{"Name":"kept","Driver":"real"}],
		"container":{"Config":{"Env":["kept"]},"HostConfig":{"Binds":["kept:/a","/srv/kept:/b:ro,real","/proc:/real","/run/docker.sock:/real:ro"],
		"Devices":[{"PathOnHost":"/dev/real"}],"DeviceCgroupRules":["real"],"CgroupParent":"real","SecurityOpt":["real"],"VolumeDriver":"real","Runtime":"real",
		"PortBindings":{"80/tcp":[{"HostPort":"real"}]},"LogConfig":{"Type":"real"},"Mounts":`+mountsToFilter+`}}}`, filter)
	for _, need := range []string{`"Privileged":true`, `"NetworkMode":"host"`, `"PidMode":"host"`, `"IpcMode":"host"`, `"UTSMode":"host"`, `"CapAdd":["all"]`} {
		expectFiltered(t, `{"container":{"Name":"real","HostConfig":{`+need+`}}}`, filter)
	}
}
