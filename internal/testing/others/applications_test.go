package others

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

const (
	foundSettings = "w1 directory./srv/etc"
	pinnedImage   = "localhost:5000/web@sha256:0123456789abcdef"
)

// useApplications replaces the declared sources by an applications block. db is tied to its host by name, and
// web by ID. No registry has any of the images.
func (s *scene) useApplications() {
	w := s.w
	w.Places[foundSettings] = w.Places[settings]
	delete(w.Places, settings)
	w.AddApplication("web", 1)
	s.file["web"], s.wanted["web"] = 1, 1
	w.Images = map[string][]string{"w1": {"db:1", "proxy:1", pinnedImage}}
	w.Apps["db"].Image, w.Apps["db"].Constraint = "db:1", "node.hostname==w1"
	w.Apps["web"].Image, w.Apps["web"].Constraint = pinnedImage, "node.id==id-w1"
	w.Apps["proxy"].Image, w.Apps["proxy"].Uses = "proxy:1", foundSettings
	// An image is loaded side by side on all nodes that its service fits, and no hook can interrupt that.
	w.Apps["proxy"].Constraint = "node.role==worker"
	for i := range s.cfg.Nodes[:3] {
		s.cfg.Nodes[i].Availability = schema.AvailabilityDrain
	}
	state := *s.cfg.Backup("state")
	state.Data, state.Applications = nil, &schema.Applications{Images: schema.ImagesLocal, Timeout: time.Hour}
	s.cfg.Backups = []schema.Backup{state}
}

// loseAll makes a backup, and replaces every host by an empty one with another hostname.
func (s *scene) loseAll() {
	if _, err := s.user("schedule").apply(wish{}); err != nil {
		s.fail("the backup before the loss fails: %v", err)
	}
	s.w.Clock.Advance(time.Hour)
	for _, n := range s.cfg.Nodes {
		s.w.Replace(n.Name, "new-"+n.Name)
	}
	s.awaited = slices.Sorted(maps.Keys(s.wanted))
}

// reports checks the outcome of a run after a loss: until one has said that a service does not run, none
// succeeds while a service of the backup has no task. A plan with unmet goals is no success, and no run
// knows what happens after its last observation.
func (s *scene) reports(r *run, err error) {
	var failure *apply.RunError
	switch {
	case errors.As(err, &failure) && failure.Diag.Code == diag.ServicesDown:
		s.awaited = nil
	case err == nil && len(r.p.Unmet)+len(r.p.Targets) == 0:
		for _, name := range s.w.NotRunning() {
			if slices.Contains(s.awaited, name) && slices.Contains(r.sawDown, name) {
				s.fail("a run succeeds while a service has no task: %s, after %q", name, r.p.Summary)
			}
		}
	}
}

var (
	foundBackup = work{name: "backup", make: (*scene).useApplications}
	totalLoss   = work{name: "total loss", make: func(s *scene) {
		s.useApplications()
		s.loseAll()
	}}
	// Without data or images the swarm has no record of a restore.
	statelessLoss = work{name: "stateless loss", make: func(s *scene) {
		s.useApplications()
		for _, a := range s.w.Apps {
			a.Uses, a.Image = "", ""
		}
		s.loseAll()
	}}
)

// applicationActors are those of actors that fit a stack whose sources are found, and one whose service fails.
func applicationActors() []actor {
	unfit := []string{"deploys the stack", "removes db", "schedule on the same machine", "schedule in the same repository", "schedule in another repository", "nas is not mounted for a while"}
	return append(slices.DeleteFunc(slices.Clone(actors), func(a actor) bool { return slices.Contains(unfit, a.name) }),
		actor{name: "web can't start", acts: func(*scene) {}, leaves: true, before: func(s *scene) { s.breaksWeb = true }},
		actor{name: "removes web", acts: func(s *scene) {
			delete(s.w.Apps, "web")
			delete(s.wanted, "web")
		}})
}

// breakWeb lets the task of web end at once, from the moment at which a recovery has made the swarm.
func (s *scene) breakWeb(port string) {
	if web := s.w.Apps["web"]; s.breaksWeb && port == "Force" && web != nil {
		web.Crashes = true
	}
}

// firstBackups makes the backups with which a recovery ends.
func (u *user) firstBackups(recovery *document.Plan) error {
	w := wish{first: true}
	for _, name := range recovery.FirstBackups {
		w.targets = append(w.targets, plan.TargetBackup+name)
	}
	_, err := u.applyFile(w)
	return err
}
