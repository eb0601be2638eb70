package state

import (
	"slices"
	"strings"
)

// ServiceVolume identifies a service's anonymous volume by its mount path. Each task gets a new volume at that path.
type ServiceVolume struct {
	Service string `json:"service"` // the name of the service
	Target  string `json:"target"`  // the mount path in the service's containers
}

// String returns SERVICE:PATH, which stands in for the volume's name in the name of its backup source.
func (v ServiceVolume) String() string { return v.Service + ":" + v.Target }

// Named returns the name of the named volume that a restore mounts in place of the anonymous one, so that the service's
// next task finds the restored data.
func (v ServiceVolume) Named() string { return SafeFileName(v.String()) }

// ServiceVolume returns the service and the mount path if the source is a service's anonymous volume. It returns false
// for any other source, including an anonymous volume of a standalone container.
func (d BackupData) ServiceVolume() (ServiceVolume, bool) {
	owner, target, _ := strings.Cut(UnescapeSourceNameWithoutNode(d.Name), ":")
	if d.Anonymous == "" || slices.Contains(d.Containers, owner) {
		return ServiceVolume{}, false
	}
	return ServiceVolume{Service: owner, Target: target}, true
}

// RestoredSubject returns the volume name or the path into which an automatically discovered source is restored on a
// new host.
func (d BackupData) RestoredSubject() string {
	if v, isOfService := d.ServiceVolume(); isOfService {
		return v.Named()
	}
	return d.Subject()
}
