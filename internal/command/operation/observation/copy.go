package observation

import (
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
)

// placeDataOnLocalDisks removes the volume drivers and shares from the observed backups, as a copy's restores do. They
// may lead to the original's live data.
func placeDataOnLocalDisks(repositories []state.Repository) {
	for _, r := range repositories {
		for i := range r.Backups {
			r.Backups[i].Data = lists.Map(r.Backups[i].Data, contents.WithPlainLocalStorage)
		}
	}
}
