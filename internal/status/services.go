package status

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// Lack is what keeps a service from running.
type Lack string

// What a service may lack.
const (
	LacksImage  Lack = "image"
	LacksSource Lack = "source" // of a mount
	LacksNode   Lack = "node"
)

// BlockedService is a service that is to run and has no running task.
type BlockedService struct {
	Name  string `json:"name"`  // of the service
	Lacks Lack   `json:"lacks"` // what keeps it from running
	// Detail is the image, the path, or why no node fits; absent where that is not known.
	Detail string `json:"detail,omitempty"`
}

// The engines' reasons for a task that lacks something. A reason may repeat anything of the spec, so only
// the scheduler's own words are passed on.
var (
	noNode   = regexp.MustCompile(`^no suitable node(?: \((.*)\))?`)
	noImage  = regexp.MustCompile(`(?i)no such image|pull access denied|manifest unknown|failed to resolve reference`)
	noSource = regexp.MustCompile(`bind source path does not exist|(failed to mount local volume|error while mounting volume).*no such file or directory`)
)

// blockedServices returns the services that lack their image, the source of a mount or a node. One whose
// program fails is the application's own matter, and one that waits for a restore has its own finding.
func blockedServices(swarm *state.Swarm) (list []BlockedService) {
	for i := range swarm.Applications {
		a := &swarm.Applications[i]
		isToRun := a.Mode == state.ModeGlobal || a.Mode == state.ModeReplicated && a.Replicas > 0
		s := swarm.Service(a.Name)
		if waits := s != nil && s.Waits != ""; !isToRun || a.Ran() || a.Finished || waits {
			continue
		}
		unmet := a.UnmetConstraints(lists.Filter(swarm.Nodes, func(n state.SwarmNode) bool { return n.TakesTasks() }))
		switch node := noNode.FindStringSubmatch(a.Failure); {
		case len(unmet) > 0 && a.IsToRun():
			list = append(list, BlockedService{a.Name, LacksNode, strings.Join(unmet, ", ")})
		case node != nil:
			list = append(list, BlockedService{a.Name, LacksNode, node[1]})
		case noImage.MatchString(a.Failure):
			image, _ := state.SplitImage(a.Image)
			list = append(list, BlockedService{a.Name, LacksImage, image})
		case noSource.MatchString(a.Failure):
			list = append(list, BlockedService{a.Name, LacksSource, missingPath(a)})
		}
	}
	return list
}

// missingPath returns the path of a service's mount that its failure names, "" for none.
func missingPath(a *state.Application) string {
	fields := strings.FieldsFunc(a.Failure, func(r rune) bool { return strings.ContainsRune(` :,"`, r) })
	for _, m := range a.Mounts {
		if dir := m.Directory(); dir != "" && slices.Contains(fields, dir) {
			return dir
		}
	}
	return ""
}

// blocked makes one finding for all services that lack the same kind of thing.
func (j *judge) blocked(list []BlockedService) {
	for _, group := range words.Alike(list, func(s BlockedService) string { return string(s.Lacks) }) {
		var names []string
		for _, s := range group {
			if s.Detail != "" {
				s.Name += " (" + s.Detail + ")"
			}
			names = append(names, s.Name)
		}
		const restore = " If a backup has it: requeen plan -restore=latest -only=missing."
		why, fix := "no node fits", "Bring its node back, or make it active. On another node the service starts without the data that it has there."
		switch group[0].Lacks {
		case LacksImage:
			why, fix = "the image is missing", "Push, build or load the image."+restore
		case LacksSource:
			why, fix = "a mounted path is missing", "Create the path on the node."+restore
		}
		j.find(NeedsHand, diag.ServiceWontRun, "", fmt.Sprintf("%s can't run, because %s: %s.", words.Count(len(group), "service", "services"), why, words.Few(names, mostNamed)),
			fix+" To see the swarm's reason, on a manager: docker service ps --no-trunc "+group[0].Name)
	}
}
