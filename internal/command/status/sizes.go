package status

import (
	"time"

	"github.com/requeen/requeen/internal/state"
)

// repositorySizeCache caches the sizes of the repositories for an hour, because measuring lists every object, and storage
// providers charge for that.
type repositorySizeCache struct {
	measuredAt time.Time
	byName     map[string]*state.Usage
}

func (r *repositorySizeCache) isMeasurementDue(now time.Time) bool {
	return now.Sub(r.measuredAt) >= time.Hour
}

// syncWithObservation refreshes the cache from an observation if a measurement was due, and then copies the cached sizes into the
// observation.
func (r *repositorySizeCache) syncWithObservation(st *state.State, now time.Time) {
	if r.isMeasurementDue(now) {
		r.measuredAt, r.byName = now, map[string]*state.Usage{}
		for _, repository := range st.Repositories {
			r.byName[repository.Name] = repository.Usage
		}
	}
	for i := range st.Repositories {
		st.Repositories[i].Usage = r.byName[st.Repositories[i].Name]
	}
}
