package runstate

import "github.com/requeen/requeen/apply/ports"

// Optional holds the ports that were added after the released interfaces, which can't gain methods. An implementation
// written for an earlier release may lack them. Each missing port gets a fallback, unless its comment allows nil.
type Optional struct {
	ports.EngineObserver
	ports.StorageObserver
	ports.Sleeper
	ports.DiskSyncer
	ports.SnapshotPruner
	ports.Operator
	ports.ResticKeeper
	ports.ShareReader
	ports.Stopper
	ports.DataTogether
	ports.VolumeKeepers
	ports.Holders
	ports.TogetherRestorer
	ports.FilesRestorer
	ports.MountMaker
	ports.AheadCopier
	ports.MemberAsker
	ports.Prefetcher
	ports.Connector
	ports.TaskInspector
	ports.MountInspector
	ports.SwarmCreator
	ports.PortChecker
	ports.Authorizer
	// EarlyStarter may be nil. The applications of a restore then start or fail together.
	EarlyStarter ports.EarlyStarter
	// Stager, ImageStager and StandbyKeeper may be nil. Then nothing is staged before services stop, and no standby is
	// reseeded from its primary.
	Stager        ports.Stager
	ImageStager   ports.ImageStager
	StandbyKeeper ports.StandbyKeeper
	// Rehearser may be nil. A schedule is then installed without a preflight check.
	Rehearser ports.Rehearser
}

// OptionalOf returns the optional ports that the given ports implement, with fallbacks for the others.
func OptionalOf(p ports.Ports) Optional {
	none := &standIn{p}
	return Optional{
		EngineObserver:   within[ports.EngineObserver](p.Observer, none),
		StorageObserver:  within[ports.StorageObserver](p.Observer, none),
		Sleeper:          within[ports.Sleeper](p.Clock, none),
		DiskSyncer:       within[ports.DiskSyncer](p.Hosts, none),
		SnapshotPruner:   within[ports.SnapshotPruner](p.Archive, none),
		Operator:         within(p.Data, within[ports.Operator](p.Recoverer, none)),
		ResticKeeper:     within[ports.ResticKeeper](p.Data, none),
		ShareReader:      within[ports.ShareReader](p.Data, none),
		Stopper:          within[ports.Stopper](p.Data, none),
		DataTogether:     within[ports.DataTogether](p.Data, none),
		VolumeKeepers:    within[ports.VolumeKeepers](p.ImageHolders, none),
		Holders:          within[ports.Holders](p.ImageHolders, none),
		Stager:           within[ports.Stager](p.Recoverer, nil),
		TogetherRestorer: within[ports.TogetherRestorer](p.Recoverer, none),
		FilesRestorer:    within[ports.FilesRestorer](p.Recoverer, none),
		MountMaker:       within[ports.MountMaker](p.Recoverer, none),
		AheadCopier:      within[ports.AheadCopier](p.Recoverer, none),
		MemberAsker:      within[ports.MemberAsker](p.Recoverer, none),
		StandbyKeeper:    within[ports.StandbyKeeper](p.Recoverer, nil),
		ImageStager:      within[ports.ImageStager](p.Applications, nil),
		Prefetcher:       within[ports.Prefetcher](p.Applications, none),
		Connector:        within[ports.Connector](p.Applications, none),
		TaskInspector:    within[ports.TaskInspector](p.Applications, none),
		MountInspector:   within[ports.MountInspector](p.Applications, none),
		SwarmCreator:     within[ports.SwarmCreator](p.Shaper, none),
		PortChecker:      within[ports.PortChecker](p.Shaper, none),
		Authorizer:       within[ports.Authorizer](p.Scheduler, none),
		EarlyStarter:     within[ports.EarlyStarter](p.Recoverer, nil),
		Rehearser:        within[ports.Rehearser](p.Scheduler, nil),
	}
}

// within returns released as a Port if it implements that interface, and otherwise the fallback.
func within[Port any](released any, fallback Port) Port {
	if port, has := released.(Port); has {
		return port
	}
	return fallback
}
