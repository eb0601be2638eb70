package planning

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// AssumeImagesAbsent makes plans treat some images as missing from their registries, without asking.
func (p *Planner) AssumeImagesAbsent(images []string) {
	p.registryAnswerByImage = map[string]state.RegistryAnswer{}
	for _, image := range images {
		p.registryAnswerByImage[image] = state.RegistryAnswer{Has: state.Absent}
	}
}

// checkImagesInRegistries asks whether the images that a restore needs can be pulled, and reports whether st has new answers.
func (b *builder) checkImagesInRegistries(ctx context.Context, p *document.Plan, st *state.State) bool {
	containers := containersNeedingRegistryLookup(p, st)
	if len(p.Images)+len(containers) == 0 || b.ws.HostConnections() == nil || ctx.Err() != nil {
		return false
	}
	if b.registryAnswerByImage == nil {
		b.registryAnswerByImage = map[string]state.RegistryAnswer{}
		st.Registries = b.registryAnswerByImage
	}
	var questions []ports.RegistryImage
	for _, image := range p.Images {
		for _, reference := range image.Questions {
			if _, isAsked := st.Registries[reference]; !isAsked {
				st.Registries[reference] = state.RegistryAnswer{}
				questions = append(questions, ports.RegistryImage{Node: image.Nodes[0], Reference: reference,
					Service: image.Service, Repository: image.Repository, Backup: image.Backup})
				break // the answer may make the next question unnecessary
			}
		}
	}
	restores := b.ws.SharedCachingEffects().Restores
	for i, answer := range restores.QueryRegistries(ctx, questions) {
		st.Registries[questions[i].Reference] = answer
	}
	for _, onNode := range containers {
		for _, c := range onNode.List {
			st.Registries[c.ImageKey()] = state.RegistryAnswer{}
		}
	}
	withoutImage := restores.ContainersWithoutImages(ctx, containers)
	for _, c := range withoutImage {
		st.Registries[c.ImageKey()] = state.RegistryAnswer{Has: state.Absent}
	}
	return len(questions)+len(withoutImage) > 0
}

// containersNeedingRegistryLookup returns the containers that a plan restores without loading their images, and whose
// images were not asked about yet.
func containersNeedingRegistryLookup(p *document.Plan, st *state.State) (list []ports.ContainerRestore) {
	for _, s := range p.Steps {
		unasked := lists.Filter(s.Containers, func(c document.ContainerWork) bool {
			_, isAsked := st.Registries[c.ImageKey()]
			return !isAsked && !c.LoadsImage
		})
		if s.Kind == document.RestoreContainers && len(unasked) > 0 {
			list = append(list,
				ports.ContainerRestore{Shape: ports.Shape{Node: s.Node}, Repository: s.Repository, List: unasked})
		}
	}
	return list
}
