package recovery

import "slices"

// A phase adds some steps of a new cluster. The steps run in the order of their phases.
type phase func()

func run(phases []phase) {
	for _, add := range phases {
		add()
	}
}

// phases makes a new cluster from a survivor.
func (p *forcing) phases() []phase {
	return slices.Concat([]phase{
		p.takeover.retainVolumes,
		p.holdSurvivor,
		p.saveSurvivor,
		p.prepareFromSurvivor,
	}, p.takeover.replacing(), p.takeover.rejoining(), []phase{p.restoreApplications})
}

// remainingPhases continues a recovery whose prepared state is in place.
func (p *forcing) remainingPhases() []phase {
	return slices.Concat([]phase{
		p.takeover.retainVolumes,
		p.takeover.fenceManagers,
		p.startAndInit,
	}, p.takeover.rejoining())
}

// phases makes a new cluster from a backup. Nothing is stopped until the backup has been prepared.
func (p *restoring) phases() []phase {
	return slices.Concat([]phase{
		p.prepareFromBackup,
		p.takeover.retainVolumes,
		p.holdTarget,
		p.saveLeader,
	}, p.takeover.replacing(), p.takeover.rejoining(), []phase{p.restoreApplications})
}

// replacing puts the new cluster in the old one's place.
func (p *takeover) replacing() []phase {
	return []phase{
		p.fenceManagers,
		p.swapState,
		p.startTarget,
		p.initCluster,
	}
}

// rejoining brings the other nodes into the new cluster.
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
