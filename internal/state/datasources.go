package state

import (
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// The modes of a service whose tasks are to stay, in the engine's words.
const (
	ModeReplicated = "replicated"
	ModeGlobal     = "global"
)

// ServiceScale is the scale of a service, with the marks that a run has left on it.
type ServiceScale struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Mode     string `json:"mode"`     // replicated, global, replicated-job, global-job
	Replicas uint64 `json:"replicas"` // that a replicated one is to have now
	// Scale is the value of ScaleLabel, empty where it does not carry it.
	Scale string `json:"scale,omitempty"`
	// FormerScale is the value of ScaleLabel in the spec before, of a service at rest that waits for no
	// data and whose labels somebody has replaced since; empty of any other.
	FormerScale string `json:"former_scale,omitempty"`
	// Constrained tells that ScaleConstraint keeps the tasks of a global one away.
	Constrained bool `json:"constrained,omitempty"`
	// Waits is the value of ScaleWaitsLabel, empty where it does not carry it.
	Waits string `json:"waits,omitempty"`
	// ScaledBack tells that it has tasks again although it still carries ScaleLabel.
	ScaledBack bool `json:"scaled_back,omitempty"`
	// FormerAtRest tells that it carries no label of a rest, and that docker service
	// rollback would take its tasks away or bring such a label back.
	FormerAtRest bool `json:"former_at_rest,omitempty"`
	// HasUpdateOverride reports that it carries StopFirstOverrideLabel.
	HasUpdateOverride bool `json:"has_update_override,omitempty"`
	// StopGraceSeconds is how long a task of its own may take to end before it is killed;
	// 0 where the service does not say, which is 10 seconds.
	StopGraceSeconds int `json:"stop_grace_seconds,omitempty"`
	// Volumes are the names of the volumes that its tasks mount.
	Volumes []string `json:"volumes,omitempty"`
	// OwnVolumes are those of them that lie on the disk of each node.
	OwnVolumes []string `json:"own_volumes,omitempty"`
	// Unplaced are the tasks for which the swarm has found no node, of a service with volumes.
	Unplaced int `json:"unplaced,omitempty"`
	// Constraints are the placement constraints of a service that has such volumes.
	Constraints []string `json:"constraints,omitempty"`
	// Home is the node to which requeen has tied the service while it rests, until it has its tasks.
	Home Home `json:"home,omitempty"`
	// RunsOn are the IDs of the nodes that are to run a task of it, sorted; of a service without
	// volumes they are not told.
	RunsOn []string `json:"runs_on,omitempty"`
}

// Job tells whether the service's tasks are to end by themselves.
func (s ServiceScale) Job() bool { return s.Mode == "replicated-job" || s.Mode == "global-job" }

// Volume is a volume that the configuration names, as the engine of its node tells.
type Volume struct {
	Name       string            `json:"name"`
	Looked     Presence          `json:"looked"` // Absent: the engine has no such volume
	Problem    *Problem          `json:"problem,omitempty"`
	Driver     string            `json:"driver,omitempty"`     // that made it
	Mountpoint string            `json:"mountpoint,omitempty"` // on the host
	Labels     map[string]string `json:"labels,omitempty"`
	Options    map[string]string `json:"options,omitempty"` // of the driver
}

// Plain tells whether the volume's files lie in Mountpoint whether or not a container
// mounts it: the local driver without options that mount something.
func (v Volume) Plain() bool {
	_, sized := v.Options["size"]
	return v.Driver == "local" && (len(v.Options) == 0 || sized && len(v.Options) == 1)
}

// BindDevice returns the directory of the host that a volume with the option o=bind stands for, "" for
// any other volume.
func (v Volume) BindDevice() string {
	if v.Driver != "local" {
		return ""
	}
	return BindDevice(v.Options)
}

// BindDevice returns the same for the options of a local volume.
func BindDevice(options map[string]string) string {
	flags := strings.Split(options["o"], ",")
	binds := slices.Contains(flags, "bind") || slices.Contains(flags, "rbind")
	if !binds || !path.IsAbs(options["device"]) {
		return ""
	}
	return path.Clean(options["device"])
}

// Directory returns where the volume's files lie whether or not a container mounts it, "" for a volume
// that is mounted only while one does.
func (v Volume) Directory() string {
	if v.Plain() {
		return v.Mountpoint
	}
	return v.BindDevice()
}

// HolderLabel marks a container of requeen's own that keeps a volume mounted or an image in use. It
// belongs to no application, and uses no data.
const HolderLabel = "io.requeen.holder"

// Volume finds a volume that was looked at on the host; nil where it was not.
func (h *Host) Volume(name string) *Volume {
	return lists.FindPointer(h.Volumes, func(v *Volume) bool { return v.Name == name })
}

// Service finds a service among Services; nil where there is none of that name.
func (s *Swarm) Service(name string) *ServiceScale {
	return lists.FindByName(s.Services, name, func(service *ServiceScale) string { return service.Name })
}

// Program is a program of a host, with all that it needs to run.
type Program struct {
	Name   string
	Loader string            // the name of its dynamic loader, empty for a static program
	Files  map[string]string // paths on the host by names: of the program, its loader and its libraries
}
