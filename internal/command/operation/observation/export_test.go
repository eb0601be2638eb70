package observation

import "github.com/requeen/requeen/internal/state"

// AddLosses enters the vanished backups into observed repositories, as Observe does.
func (c *Census) AddLosses(observed []state.Repository) { c.addLosses(c.read(), observed) }
