package simcluster

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	containertypes "github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"
	"github.com/docker/docker/pkg/stdcopy"

	"github.com/requeen/requeen/internal/base/lists"
)

// engineRoutes are the calls that every engine answers.
var engineRoutes = map[string]handler{
	"HEAD /_ping":       emptyBody,
	"GET /_ping":        emptyBody,
	"GET /events":       emptyBody,
	"GET /info":         replies(engineInfo),
	"GET /networks":     replies(func(request) ([]network.Summary, error) { return nil, nil }),
	"POST /swarm/init":  replies(initSwarm),
	"POST /swarm/join":  acts(joinSwarm),
	"POST /swarm/leave": acts(func(r request) error { r.host.leave(); return nil }),

	"GET /containers/json":      replies(listContainers),
	"GET /containers/*/json":    replies(inspectContainer),
	"GET /containers/*/logs":    emptyBody,
	"POST /containers/create":   replies(createContainer),
	"POST /containers/*/start":  onContainer((*machine).startContainer),
	"POST /containers/*/stop":   onContainer((*machine).stopContainer),
	"POST /containers/*/kill":   onContainer((*machine).stopContainer),
	"DELETE /containers/*":      onContainer((*machine).removeContainer),
	"POST /containers/*/attach": attachContainer,
	"PUT /containers/*/archive": emptyBody,
	"POST /containers/*/exec":   replies(createExec),
	"POST /exec/*/start":        func(r request) ([]byte, error) { return r.host.execs[r.id].output, nil },
	"GET /exec/*/json":          replies(func(r request) (containertypes.ExecInspect, error) { return r.host.execs[r.id].ExecInspect, nil }),

	"GET /volumes":         replies(listVolumes),
	"GET /volumes/*":       replies(inspectVolume),
	"POST /volumes/create": replies(createVolume),
	"DELETE /volumes/*":    acts(func(r request) error { return r.host.removeVolume(r.id) }),

	"GET /images/json":    replies(listImages),
	"GET /images/get":     saveImage,
	"POST /images/load":   loadImage,
	"POST /images/*/tag":  acts(tagImage),
	"GET /images/*/json":  replies(inspectImage),
	"POST /images/create": acts(pullImage),
	"DELETE /images/*":    replies(removeImage),
	"GET /distribution/*/json": func(r request) ([]byte, error) {
		return fmt.Appendf(nil, `{"Descriptor": {"digest": %q}}`, imageID(r.id)), nil
	},
}

func emptyBody(request) ([]byte, error) { return nil, nil }

func onContainer(f func(*machine, *container)) handler {
	return acts(func(r request) error {
		o := r.host.container(r.id)
		if o == nil {
			return notFound("No such container: " + r.id)
		}
		f(r.host, o)
		return nil
	})
}

func (o *container) status() (state, text string) {
	switch {
	case o.isRunning:
		return containertypes.StateRunning, fmt.Sprintf("Up %.0f seconds", time.Since(o.started).Seconds())
	case o.started.IsZero():
		return containertypes.StateCreated, "Created"
	}
	return containertypes.StateExited, fmt.Sprintf("Exited (%d)", o.exitCode)
}

func listContainers(r request) (list []containertypes.Summary, _ error) {
	wanted := r.filters()
	for _, o := range slices.Backward(r.host.containers) {
		state, text := o.status()
		matches := wanted.MatchKVList("label", o.labels) && wanted.ExactMatch("status", state) && wanted.Match("name", "/"+o.name)
		hasVolume := !wanted.Contains("volume") || slices.ContainsFunc(wanted.Get("volume"), o.usesVolume)
		if matches && hasVolume && (o.isRunning || r.flag("all")) {
			list = append(list, containertypes.Summary{ID: o.id, Names: []string{"/" + o.name}, Image: o.image, ImageID: o.imageID,
				Created: o.created.Unix(), Labels: o.labels, State: state, Status: text, Mounts: o.mounts,
				NetworkSettings: &containertypes.NetworkSettingsSummary{Networks: bridgeNetwork}})
		}
	}
	return list, nil
}

var bridgeNetwork = map[string]*network.EndpointSettings{"bridge": {NetworkID: "bridge", EndpointID: "endpoint"}}

func inspectContainer(r request) (containertypes.InspectResponse, error) {
	o := r.host.container(r.id)
	if o == nil {
		return containertypes.InspectResponse{}, notFound("No such container: " + r.id)
	}
	state, _ := o.status()
	base := &containertypes.ContainerJSONBase{ID: o.id, Name: "/" + o.name, Image: o.imageID, Created: o.created.Format(time.RFC3339Nano),
		HostConfig: &containertypes.HostConfig{},
		State: &containertypes.State{Status: state, Running: o.isRunning, Pid: o.pid, ExitCode: int(o.exitCode),
			StartedAt: o.started.Format(time.RFC3339Nano), FinishedAt: o.finished.Format(time.RFC3339Nano)}}
	return containertypes.InspectResponse{ContainerJSONBase: base, Mounts: o.mounts,
		Config:          &containertypes.Config{Image: o.image, Labels: o.labels, Env: o.env},
		NetworkSettings: &containertypes.NetworkSettings{Networks: bridgeNetwork}}, nil
}

func createContainer(r request) (containertypes.CreateResponse, error) {
	spec := decode[containertypes.CreateRequest](r)
	o := &container{name: r.URL.Query().Get("name"), image: spec.Image, labels: spec.Labels, env: spec.Env, entrypoint: spec.Entrypoint,
		restartsWithEngine: spec.HostConfig.RestartPolicy.IsAlways()}
	if o.name != "" && r.host.container(o.name) != nil {
		return containertypes.CreateResponse{}, conflict("The container name " + o.name + " is already in use")
	}
	isReplay := strings.HasPrefix(o.name, "requeen-replay-")
	err := r.host.createContainer(o, lists.Filter(spec.HostConfig.Mounts, func(m mount.Mount) bool {
		return m.Type == mount.TypeVolume || m.Type == mount.TypeBind && isReplay
	}))
	return containertypes.CreateResponse{ID: o.id}, err
}

// attachContainer returns the output of an engine.IsolatedCommand, which runs at once.
func attachContainer(r request) ([]byte, error) {
	o := r.host.container(r.id)
	if o == nil {
		return nil, notFound("No such container: " + r.id)
	}
	stdout, stderr, status := r.host.runOnRestoredData(o)
	return outputFrames(fmt.Sprintf("%s%s%03d", stdout, o.name, status), stderr), nil
}

func outputFrames(stdout, stderr string) []byte {
	var frames bytes.Buffer
	mustGet(io.WriteString(stdcopy.NewStdWriter(&frames, stdcopy.Stderr), stderr))
	mustGet(io.WriteString(stdcopy.NewStdWriter(&frames, stdcopy.Stdout), stdout))
	return frames.Bytes()
}

// execResult is the outcome of a command in a container, which runs as soon as it is created.
type execResult struct {
	containertypes.ExecInspect
	output []byte
	// loadsInto is the server of a command that loads a dump. That one runs once its input has ended.
	loadsInto *container
}

func createExec(r request) (containertypes.ExecCreateResponse, error) {
	o, args := r.host.container(r.id), decode[containertypes.ExecOptions](r).Cmd
	if o == nil || !o.isRunning {
		return containertypes.ExecCreateResponse{}, conflict("container " + r.id + " is not running")
	}
	id := digest(fmt.Sprint(len(r.host.execs)))
	if function, _ := calledFunction(args); function == "restore" {
		r.host.execs[id] = execResult{loadsInto: o}
		return containertypes.ExecCreateResponse{ID: id}, nil
	}
	stdout, stderr, status := r.host.cluster.execute(o, args)
	if isStreamed := len(args) > 3 && strings.HasPrefix(args[3], "requeen-"); isStreamed { // see engine.ExecRequest.GuaranteesCompleteOutput
		stdout += fmt.Sprintf("%s%03d", args[3], status)
	}
	r.host.execs[id] = execResult{ExecInspect: containertypes.ExecInspect{ExitCode: status}, output: outputFrames(stdout, stderr)}
	return containertypes.ExecCreateResponse{ID: id}, nil
}

func listVolumes(r request) (list volume.ListResponse, _ error) {
	for _, name := range slices.Sorted(maps.Keys(r.host.volumes)) {
		list.Volumes = append(list.Volumes, new(r.host.volumes[name]))
	}
	return list, nil
}

func inspectVolume(r request) (volume.Volume, error) {
	v, exists := r.host.volumes[r.id]
	if !exists {
		return v, notFound("get " + r.id + ": no such volume")
	}
	return v, nil
}

func createVolume(r request) (volume.Volume, error) {
	spec := decode[volume.CreateOptions](r)
	return r.host.createVolume(spec.Name, spec.Labels), nil
}
