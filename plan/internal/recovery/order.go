package recovery

import "slices"

// A phase adds some of the steps that create a new cluster. The steps run in the order of their phases.
type phase func()

func run(phases []phase) {
	for _, add := range phases {
		add()
	}
}

// phases returns the phases that create a new cluster from the state of a surviving manager.
func (p *forcing) phases() []phase {
	return slices.Concat([]phase{
		p.takeover.retainVolumes,
		p.holdSurvivor,
		p.saveSurvivor,
		p.prepareFromSurvivor,
	}, p.takeover.replacing(), p.takeover.rejoining(), []phase{p.restoreApplications})
}

// remainingPhases returns the phases that continue an interrupted recovery whose new swarm state is already in place.
func (p *forcing) remainingPhases() []phase {
	return slices.Concat([]phase{
		p.takeover.retainVolumes,
		p.takeover.fenceManagers,
		p.startAndInit,
	}, p.takeover.rejoining())
}

// phases returns the phases that create a new cluster from a backup. No engine is stopped until the new swarm state has
// been built from the backup.
func (p *restoring) phases() []phase {
	return slices.Concat([]phase{
		p.prepareFromBackup,
		p.takeover.retainVolumes,
		p.holdTarget,
		p.saveLeader,
	}, p.takeover.replacing(), p.takeover.rejoining(), []phase{p.restoreApplications})
}

// replacing returns the phases that stop the old managers and start the new cluster in their place.
func (p *takeover) replacing() []phase {
	return []phase{
		p.fenceManagers,
		p.swapState,
		p.startTarget,
		p.initCluster,
	}
}

// rejoining returns the phases that bring the other nodes into the new cluster, and rotate its join tokens and unlock
// key.
func (p *takeover) rejoining() []phase {
	return []phase{
		p.joinManagers,
		p.rotateTokens,
		p.rotateKey,
		p.rejoinWorkers,
		p.awaitWorkers,
		p.reportLostManagers,
	}
}
