package recovery

import "slices"

// A phase adds some of the steps that create a new cluster. The steps run in the order of their phases.
type phase func()

func runPhases(phases []phase) {
	for _, add := range phases {
		add()
	}
}

// phases returns the phases that create a new cluster from the state of a surviving manager.
func (p *forceStrategy) phases() []phase {
	return slices.Concat([]phase{
		p.takeover.protectAnonymousVolumes,
		p.holdSurvivor,
		p.saveSurvivor,
		p.prepareFromSurvivor,
	}, p.takeover.replacementPhases(), p.takeover.rejoinPhases(), []phase{p.restoreApplications})
}

// remainingPhases returns the phases that continue an interrupted recovery whose new swarm state is already in place.
func (p *forceStrategy) remainingPhases() []phase {
	return slices.Concat([]phase{
		p.takeover.protectAnonymousVolumes,
		p.takeover.fenceManagers,
		p.startAndInit,
	}, p.takeover.rejoinPhases())
}

// phases returns the phases that create a new cluster from a backup. No engine is stopped until the new swarm state has
// been built from the backup.
func (p *restoring) phases() []phase {
	return slices.Concat([]phase{
		p.prepareFromBackup,
		p.takeover.protectAnonymousVolumes,
		p.holdTarget,
		p.saveLeader,
	}, p.takeover.replacementPhases(), p.takeover.rejoinPhases(), []phase{p.restoreApplications})
}

// replacementPhases returns the phases that stop the old managers and start the new cluster in their place.
func (p *takeover) replacementPhases() []phase {
	return []phase{
		p.fenceManagers,
		p.swapSwarmState,
		p.startLeaderEngine,
		p.initCluster,
	}
}

// rejoinPhases returns the phases that bring the other nodes into the new cluster, and rotate its join tokens and
// unlock key.
func (p *takeover) rejoinPhases() []phase {
	return []phase{
		p.joinManagers,
		p.rotateJoinTokens,
		p.rotateUnlockKey,
		p.rejoinWorkers,
		p.awaitWorkers,
		p.reportLostManagers,
	}
}
