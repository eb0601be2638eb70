package operation

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/plan"
)

// asksRegistries asks the registries what the plan of a restore has to know, and reports whether st has new answers.
func (s *Session) asksRegistries(ctx context.Context, p *plan.Plan, st *state.State) bool {
	containers := containerQuestions(p, st)
	if len(p.Images)+len(containers) == 0 || s.pool == nil || ctx.Err() != nil {
		return false
	}
	if s.registries == nil {
		s.registries = map[string]state.RegistryAnswer{}
		st.Registries = s.registries
	}
	var questions []ports.RegistryImage
	for _, image := range p.Images {
		for _, reference := range image.Questions {
			if _, isAsked := st.Registries[reference]; !isAsked {
				st.Registries[reference] = state.RegistryAnswer{}
				questions = append(questions, ports.RegistryImage{Node: image.Nodes[0], Reference: reference, Service: image.Service, Repository: image.Repository, Backup: image.Backup})
				break // the answer may make the next question needless
			}
		}
	}
	if s.world == nil {
		s.world = effects.New(s.Effects())
	}
	for i, answer := range s.world.Restores.AskRegistries(ctx, questions) {
		st.Registries[questions[i].Reference] = answer
	}
	for _, r := range containers {
		for _, c := range r.List {
			st.Registries[c.ImageKey()] = state.RegistryAnswer{}
		}
	}
	gone := s.world.Restores.ContainersWithoutImages(ctx, containers)
	for _, c := range gone {
		st.Registries[c.ImageKey()] = state.RegistryAnswer{Has: state.Absent}
	}
	return len(questions)+len(gone) > 0
}

// containerQuestions returns a plan's containers whose images it does not load, and that were not asked about yet.
func containerQuestions(p *plan.Plan, st *state.State) (list []ports.ContainerRestore) {
	for _, s := range p.Steps {
		open := lists.Filter(s.Containers, func(c plan.ContainerWork) bool {
			_, isAsked := st.Registries[c.ImageKey()]
			return !isAsked && !c.LoadsImage
		})
		if s.Kind == plan.RestoreContainers && len(open) > 0 {
			list = append(list, ports.ContainerRestore{Shape: ports.Shape{Node: s.Node}, Repository: s.Repository, List: open})
		}
	}
	return list
}
