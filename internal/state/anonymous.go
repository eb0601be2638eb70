package state

import (
	"slices"
	"strings"
)

// ServiceVolume is a path at which each task of a service gets a new anonymous volume.
type ServiceVolume struct {
	Service string `json:"service"` // its name
	Target  string `json:"target"`  // the path in its containers
}

// String returns SERVICE:PATH, the subject of the source's name.
func (v ServiceVolume) String() string { return v.Service + ":" + v.Target }

// Named returns the name of the volume that a restore mounts at the path, so that the next task finds the data.
func (v ServiceVolume) Named() string { return FileName(v.String()) }

// ServiceVolume returns the service and the path of a service's anonymous volume, and false for any other source.
func (d BackupData) ServiceVolume() (ServiceVolume, bool) {
	owner, target, _ := strings.Cut(SourceSubject(d.Name), ":")
	if d.Anonymous == "" || slices.Contains(d.Containers, owner) {
		return ServiceVolume{}, false
	}
	return ServiceVolume{Service: owner, Target: target}, true
}

// RestoredSubject returns the volume or the path to which a found source is restored on a new host.
func (d BackupData) RestoredSubject() string {
	if v, isOfService := d.ServiceVolume(); isOfService {
		return v.Named()
	}
	return d.Subject()
}
