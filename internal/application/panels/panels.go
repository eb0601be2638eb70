// Package panels recognises the panels that deploy applications, and words what is left to do in one after a restore.
// It is pure, and must never read or edit a panel's record.
package panels

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// MiddlewaresFile has the redirects and logins of all of Dokploy's single services. Their route files lie beside it.
const MiddlewaresFile = "/etc/dokploy/traefik/dynamic/middlewares.yml"

// Panel is a row of Table.
type Panel struct {
	Name string
	// Its record of the applications is the host's file RecordFile, or the data of RecordService, or else its own data.
	RecordFile, RecordService string
	// NewAddress is the instruction for a panel that comes back on another host.
	NewAddress string
	// Redeploy is the action that undoes a rollback, and Revert the instruction that prevents that.
	Redeploy, Revert string
	// Deleted is the state of a restored application that the record lacks. Reload follows the record's restore.
	Deleted, Reload string

	service    string         // the panel's service
	images     []string       // or the ends of its image's name
	helpers    []string       // its other services and containers
	network    string         // of the single services that it deploys
	projects   string         // the directory of its Compose projects; "" if it deploys no projects and no stacks
	namePrefix string         // of a service, which the panel does not show
	version    *regexp.Regexp // finds its version number in an image's name

	managesItself bool // see IsSelfManaged
}

// Table has the known panels.
var Table = []Panel{{
	Name: "CapRover", managesItself: true, service: "captain-captain", helpers: []string{"captain-nginx", "captain-certbot", "captain-registry"},
	network: "captain-overlay-network", version: regexp.MustCompile(`(?:^|/)img-captain-[^/:]+:(\d+)$`),
	namePrefix: "srv-captain--", // of apps that were created before 1.15
	RecordFile: "/captain/data/config-captain.json",
	Redeploy:   "Saving an app there",
	Revert:     "Before you save anything in CapRover, revert in the app's Version History, unless this is current",
	Deleted:    "An app that was deleted there is not listed, and its site answers 404. Don't create it again: that replaces the restored service.",
	Reload:     ", then save the app in CapRover",
}, {
	Name: "Dokploy", service: "dokploy", helpers: []string{"dokploy-postgres", "dokploy-redis", "dokploy-traefik"},
	network: "dokploy-network", projects: "/etc/dokploy/compose",
	RecordService: "dokploy-postgres",
	NewAddress:    `If the address has changed, correct "Server IP" in its settings, or generated domains point to the old host.`,
	Redeploy:      "Reload or the next deployment, also an automatic one after a push,",
	Revert:        "Before that, revert the commit, variables, file mounts and Compose file in Dokploy",
	Deleted:       "An application that was deleted there is not listed. Creating it again gives it another name.",
}, {
	Name: "Portainer", images: []string{"/portainer", "/portainer-ce", "/portainer-ee"}, projects: "/data/compose",
	Redeploy: "Updating a stack there, also automatically from Git,",
	Revert:   "Before Portainer updates the stack, correct its file in the editor or in Git",
	Deleted:  "A stack that was deleted there runs, but Portainer has limited control of it, and refuses a new stack of that name.",
}}

// Databases has, by a panel's service, the servers that it reaches by built-in names.
var Databases = map[string][]string{"dokploy": {"dokploy-postgres", "dokploy-redis"}}

// IsSelfManaged reports whether a panel may redefine a service when the panel starts.
func IsSelfManaged(service string) bool {
	return slices.ContainsFunc(Table, func(p Panel) bool {
		return p.managesItself && (service == p.service || slices.Contains(p.helpers, service))
	})
}

// Workload is a service or a container outside the swarm.
type Workload struct {
	Name, Application, Image string
	Needs                    []string // see state.Spec
	ProjectDirectory         string   // of its Compose project, "" where unknown
	Changes                  []string // the names of the settings that a restore changes, never their values
	ChangesImage             bool     // the restore gives it another image
	KeepsTag                 bool     // that image has the name of the current one
}

// IsGrouped reports whether the workload is in a stack or a Compose project.
func (w Workload) IsGrouped() bool { return w.Name != w.Application }

// Is reports whether a workload is the panel itself.
func (p Panel) Is(w Workload) bool {
	return w.Name == p.service || slices.ContainsFunc(p.images, func(end string) bool { return strings.HasSuffix(state.ImageRepository(w.Image), end) })
}

// MayManage reports whether a workload looks like one that the panel deploys. Only its record could say for sure.
func (p Panel) MayManage(w Workload) bool {
	if w.IsGrouped() {
		return p.projects != "" && (w.ProjectDirectory == "" || state.Within(w.ProjectDirectory, p.projects))
	}
	return slices.Contains(w.Needs, "network."+p.network) && !slices.Contains(p.helpers, w.Name)
}

// ApplicationName returns the name under which the panel lists a workload's application.
func (p Panel) ApplicationName(w Workload) string {
	return strings.TrimPrefix(w.Application, p.namePrefix)
}

// Release describes in the panel's terms how a restore changes a workload, or returns "" for no change. at is the backup's time.
func (p Panel) Release(w Workload, at time.Time) string {
	image, _, _ := strings.Cut(w.Image, "@")
	text := ""
	switch {
	case p.version != nil && p.version.MatchString(image):
		text = " at version " + p.version.FindStringSubmatch(image)[1]
	case w.ChangesImage && w.KeepsTag:
		text = " with the last build before " + words.Time(at)
	case w.ChangesImage:
		text = " with the image " + image
	case len(w.Changes) == 0:
		return ""
	}
	if len(w.Changes) > 0 {
		text += " (set back " + words.Few(w.Changes, 8) + ")"
	}
	return strings.TrimPrefix(w.Name, p.namePrefix) + text
}
