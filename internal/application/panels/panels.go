// Package panels recognises deployment panels, such as Dokploy, CapRover and Portainer, and describes what the user has
// to do in a panel after a restore. It does no I/O, and must never read or edit a panel's own record of its
// applications.
package panels

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// DokployMiddlewaresPath is the Traefik file in which Dokploy keeps the redirects and logins of all applications that are a
// single service. Their route files are in the same directory.
const DokployMiddlewaresPath = "/etc/dokploy/traefik/dynamic/middlewares.yml"

// DeploymentPanel describes one deployment panel, such as Dokploy: how to recognise it, and the advice to print after a restore.
type DeploymentPanel struct {
	Name string
	// ApplicationRecordPath and ApplicationRecordService locate the panel's record of its applications: in a file on
	// the host, or in the data of another service. If both are "", the record is in the data of the panel itself.
	ApplicationRecordPath, ApplicationRecordService string
	// NewAddressInstruction is the instruction to print when the panel is restored on another host.
	NewAddressInstruction string
	// ActionThatUndoesRollback names the action in the panel that would undo a rollback by deploying the newer version again.
	ActionThatUndoesRollback string
	// KeepRollbackInstruction is the instruction that keeps the panel from undoing a rollback.
	KeepRollbackInstruction string
	// DeletedApplicationNote describes how the panel treats a restored application that is missing from the panel's record.
	DeletedApplicationNote string
	// ReloadInstruction is the end of a sentence that tells the user what to do after the panel's record has been restored.
	ReloadInstruction string

	// serviceName is the name of the service that runs the panel.
	serviceName string
	// imageSuffixes are suffixes of the panel's image name, for a panel without a fixed service name.
	imageSuffixes []string
	// supportWorkloadNames are the names of the panel's own supporting services and containers.
	supportWorkloadNames []string
	// applicationNetwork is the network to which the panel attaches the applications that it deploys as a single
	// service.
	applicationNetwork string
	// projectsDirectory is the directory in which the panel keeps Compose projects. It is "" if the panel deploys
	// neither projects nor stacks.
	projectsDirectory string
	// hiddenServiceNamePrefix is a prefix of service names that the panel hides from its users.
	hiddenServiceNamePrefix string
	// imageVersionPattern extracts the panel's version number of a deployment from an image name. It may be nil.
	imageVersionPattern *regexp.Regexp
	// redefinesOwnServices reports that the panel may redefine its own services whenever it starts.
	redefinesOwnServices bool
}

// KnownPanels lists the deployment panels that requeen recognises.
var KnownPanels = []DeploymentPanel{{
	Name: "CapRover", redefinesOwnServices: true, serviceName: "captain-captain",
	supportWorkloadNames:     []string{"captain-nginx", "captain-certbot", "captain-registry"},
	applicationNetwork:       "captain-overlay-network",
	imageVersionPattern:      regexp.MustCompile(`(?:^|/)img-captain-[^/:]+:(\d+)$`),
	hiddenServiceNamePrefix:  "srv-captain--", // Only apps that were created before CapRover 1.15 have the prefix.
	ApplicationRecordPath:    "/captain/data/config-captain.json",
	ActionThatUndoesRollback: "Saving an app in CapRover",
	KeepRollbackInstruction: "Before you save anything in CapRover, revert the app in its Version History, unless this " +
		"version is already the current one",
	DeletedApplicationNote: "An app that was deleted in CapRover is not listed, and its site answers 404. " +
		"Don't create it again: that replaces the restored service.",
	ReloadInstruction: ", then save the app in CapRover",
}, {
	Name: "Dokploy", serviceName: "dokploy",
	supportWorkloadNames: []string{"dokploy-postgres", "dokploy-redis", "dokploy-traefik"},
	applicationNetwork:   "dokploy-network", projectsDirectory: "/etc/dokploy/compose",
	ApplicationRecordService: "dokploy-postgres",
	NewAddressInstruction: `If the address has changed, correct "Server IP" in its settings, ` +
		"or generated domains point to the old host.",
	ActionThatUndoesRollback: "Reload or the next deployment, even an automatic one after a push,",
	KeepRollbackInstruction:  "Before that, revert the commit, variables, file mounts and Compose file in Dokploy",
	DeletedApplicationNote:   "An application that was deleted in Dokploy is not listed. Creating it again gives it another name.",
}, {
	Name: "Portainer", imageSuffixes: []string{"/portainer", "/portainer-ce", "/portainer-ee"},
	projectsDirectory:        "/data/compose",
	ActionThatUndoesRollback: "Updating a stack in Portainer, even automatically from Git,",
	KeepRollbackInstruction:  "Before Portainer updates the stack, correct its file in the editor or in Git",
	DeletedApplicationNote: "A stack that was deleted in Portainer runs, but Portainer has only limited control " +
		"of it, and refuses to create a new stack with that name.",
}}

// DatabaseServicesByPanel maps a panel's service to the database services that the panel connects to by hard-coded names.
var DatabaseServicesByPanel = map[string][]string{"dokploy": {"dokploy-postgres", "dokploy-redis"}}

// IsRedefinedByPanel reports whether a service is part of a panel that may redefine its own services whenever it starts.
func IsRedefinedByPanel(service string) bool {
	return slices.ContainsFunc(KnownPanels, func(p DeploymentPanel) bool {
		return p.redefinesOwnServices && (service == p.serviceName || slices.Contains(p.supportWorkloadNames, service))
	})
}

// Workload is a Swarm service or a standalone container that a panel may have deployed.
type Workload struct {
	Name, Application, Image string
	// ReferencedObjects are the objects that the workload refers to, as in state.Spec.
	ReferencedObjects []string
	// ProjectDirectory is its Compose project's directory, or "" if unknown.
	ProjectDirectory string
	// ChangedSettingNames names the settings that a restore changes, never their values.
	ChangedSettingNames []string
	// RestoreChangesImage reports that the restore gives the workload another image.
	RestoreChangesImage bool
	// RestoreKeepsImageTag reports that the restored image has the same tag as the current one.
	RestoreKeepsImageTag bool
}

// IsInStackOrProject reports whether the workload is in a stack or a Compose project.
func (w Workload) IsInStackOrProject() bool { return w.Name != w.Application }

// IsPanelWorkload reports whether a workload runs the panel itself.
func (p DeploymentPanel) IsPanelWorkload(w Workload) bool {
	hasImageSuffix := func(suffix string) bool { return strings.HasSuffix(state.ImageRepository(w.Image), suffix) }
	return w.Name == p.serviceName || slices.ContainsFunc(p.imageSuffixes, hasImageSuffix)
}

// MayHaveDeployed reports whether a workload looks as if the panel deployed it. Only the panel's own record could confirm
// that.
func (p DeploymentPanel) MayHaveDeployed(w Workload) bool {
	if w.IsInStackOrProject() {
		return p.projectsDirectory != "" &&
			(w.ProjectDirectory == "" || state.IsPathWithin(w.ProjectDirectory, p.projectsDirectory))
	}
	return slices.Contains(w.ReferencedObjects, "network."+p.applicationNetwork) &&
		!slices.Contains(p.supportWorkloadNames, w.Name)
}

// ApplicationName returns the name under which the panel lists a workload's application.
func (p DeploymentPanel) ApplicationName(w Workload) string {
	return strings.TrimPrefix(w.Application, p.hiddenServiceNamePrefix)
}

// DescribeRestoredVersion describes, in the panel's terms, the version to which a restore changes a workload. It
// returns "" if there is nothing to report. at is the time of the backup.
func (p DeploymentPanel) DescribeRestoredVersion(w Workload, at time.Time) string {
	image, _, _ := strings.Cut(w.Image, "@")
	text := ""
	switch {
	case p.imageVersionPattern != nil && p.imageVersionPattern.MatchString(image):
		text = " at version " + p.imageVersionPattern.FindStringSubmatch(image)[1]
	case w.RestoreChangesImage && w.RestoreKeepsImageTag:
		text = " with the last build before " + words.Time(at)
	case w.RestoreChangesImage:
		text = " with the image " + image
	case len(w.ChangedSettingNames) == 0:
		return ""
	}
	if len(w.ChangedSettingNames) > 0 {
		text += " (revert " + words.Few(w.ChangedSettingNames, 8) + ")"
	}
	return strings.TrimPrefix(w.Name, p.hiddenServiceNamePrefix) + text
}
