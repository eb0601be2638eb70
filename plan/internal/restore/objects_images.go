package restore

import (
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/specdiff"
	"github.com/requeen/requeen/internal/state"
)

// chooseImages decides on the images of the services that get new tasks, and puts their pins into the updates.
func (b *objectsBack) chooseImages() *cluster.Unmet {
	specs := lists.Map(slices.Concat(b.made, b.updated), func(o objectMade) state.Spec { return o.Spec })
	specs = append(specs, lists.Filter(b.asked, func(s state.Spec) bool { return b.wantsApplication(ownerOf(s)) })...)
	specs = lists.Filter(specs, isService)
	var names, required []string
	for _, s := range specs {
		names = append(names, s.Name)
		stopsOthers := b.wantsApplication(ownerOf(s)) && slices.Contains(b.cluster.ApplicationNames(), ownerOf(s))
		if applicationOf(s).Ran() && (stopsOthers || find(b.parts.Live, s.Part()) != nil) {
			required = append(required, s.Name)
		}
	}
	b.data.ChooseImages(b.from, b.to, names, required)
	for _, s := range specs {
		if pin, now := b.plan.ImageOf(s.Name).Pin, find(b.parts.Live, s.Part()); pin != "" && now != nil {
			b.updateImage(s, *now, pin)
		}
	}
	b.updated = lists.Filter(b.updated, func(o objectMade) bool { return len(o.changes) > 0 })
	return b.data.GoneImages(b.goal)
}

// updateImage has the update of a living service lead to a pin, which the service may have already.
func (b *objectsBack) updateImage(held, now state.Spec, pin string) {
	at := slices.IndexFunc(b.updated, func(o objectMade) bool { return o.Part() == held.Part() })
	if at < 0 {
		at, b.updated = len(b.updated), append(b.updated, objectMade{Spec: held, now: now})
	}
	o := &b.updated[at]
	o.changes = lists.Filter(o.changes, func(f specdiff.Field) bool { return f.Path != "image" })
	if was := now.Fields["image"].Value; was != pin {
		o.changes = append(o.changes, specdiff.Field{Path: "image", Was: was, Is: pin})
	}
}
