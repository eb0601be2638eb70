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
func (p *forceNewClusterStrategy) phases() []phase {
	return slices.Concat([]phase{
		p.takeover.protectAnonymousVolumes,
		p.holdSurvivor,
		p.saveSurvivor,
		p.prepareFromSurvivor,
	}, p.takeover.clusterReplacementPhases(), p.takeover.rejoinPhases(), []phase{p.restoreApplications})
}

// phasesAfterStateSwap returns the phases that continue an interrupted recovery whose new swarm state is already in place.
func (p *forceNewClusterStrategy) phasesAfterStateSwap() []phase {
	return slices.Concat([]phase{
		p.takeover.protectAnonymousVolumes,
		p.takeover.addStepsFencingOtherManagers,
		p.startAndInit,
	}, p.takeover.rejoinPhases())
}

// phases returns the phases that create a new cluster from a backup. No engine is stopped until the new swarm state has
// been built from the backup.
func (p *restoring) phases() []phase {
	return slices.Concat([]phase{
		p.prepareFromBackup,
		p.takeover.protectAnonymousVolumes,
		p.backUpForUndo,
		p.holdTarget,
		p.saveLeader,
	}, p.takeover.clusterReplacementPhases(), p.takeover.rejoinPhases(), []phase{p.restoreApplications})
}

// clusterReplacementPhases returns the phases that stop the old managers and start the new cluster in their place.
func (p *clusterReplacement) clusterReplacementPhases() []phase {
	return []phase{
		p.addStepsFencingOtherManagers,
		p.addSwarmDirSwapStep,
		p.startLeaderEngine,
		p.initCluster,
	}
}

// rejoinPhases returns the phases that bring the other nodes into the new cluster, and rotate its join tokens and
// unlock key.
func (p *clusterReplacement) rejoinPhases() []phase {
	return []phase{
		p.addStepsJoiningFencedManagers,
		p.planJoinTokenRotationIfNeeded,
		p.planUnlockKeyRotationIfNeeded,
		p.rejoinWorkersUnableToReconnect,
		p.addWorkerReconnectWaitStep,
		p.reportUnreachableManagers,
	}
}
