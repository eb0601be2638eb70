package runstate

import "github.com/requeen/requeen/apply/ports"

// OptionalPorts holds the ports that were added after the released interfaces, which can't gain methods. An implementation
// written for an earlier release may lack them. Each missing port gets a fallback, unless its comment allows nil.
type OptionalPorts struct {
	ports.EngineObserver
	ports.StorageObserver
	ports.Sleeper
	ports.DiskSyncer
	ports.SnapshotPruner
	ports.Operator
	ports.ResticKeeper
	ports.ShareReader
	ports.DataTogether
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
	// TimelineStarter may be nil. A restored PostgreSQL then stays on its timeline.
	TimelineStarter ports.TimelineStarter
	// Rehearser may be nil. A schedule is then installed without a preflight check.
	Rehearser ports.Rehearser
}

// OptionalPortsWithFallbacks returns the optional ports that the given ports implement, with fallbacks for the others.
func OptionalPortsWithFallbacks(p ports.Ports) OptionalPorts {
	none := &fallbackPorts{p}
	return OptionalPorts{
		EngineObserver:   portOrFallback[ports.EngineObserver](p.Observer, none),
		StorageObserver:  portOrFallback[ports.StorageObserver](p.Observer, none),
		Sleeper:          portOrFallback[ports.Sleeper](p.Clock, none),
		DiskSyncer:       portOrFallback[ports.DiskSyncer](p.Hosts, none),
		SnapshotPruner:   portOrFallback[ports.SnapshotPruner](p.Archive, none),
		Operator:         portOrFallback(p.Data, portOrFallback[ports.Operator](p.Recoverer, none)),
		ResticKeeper:     portOrFallback[ports.ResticKeeper](p.Data, none),
		ShareReader:      portOrFallback[ports.ShareReader](p.Data, none),
		DataTogether:     portOrFallback[ports.DataTogether](p.Data, none),
		Stager:           portOrFallback[ports.Stager](p.Recoverer, nil),
		TogetherRestorer: portOrFallback[ports.TogetherRestorer](p.Recoverer, none),
		FilesRestorer:    portOrFallback[ports.FilesRestorer](p.Recoverer, none),
		MountMaker:       portOrFallback[ports.MountMaker](p.Recoverer, none),
		AheadCopier:      portOrFallback[ports.AheadCopier](p.Recoverer, none),
		MemberAsker:      portOrFallback[ports.MemberAsker](p.Recoverer, none),
		StandbyKeeper:    portOrFallback[ports.StandbyKeeper](p.Recoverer, nil),
		TimelineStarter:  portOrFallback[ports.TimelineStarter](p.Recoverer, nil),
		ImageStager:      portOrFallback[ports.ImageStager](p.Applications, nil),
		Prefetcher:       portOrFallback[ports.Prefetcher](p.Applications, none),
		Connector:        portOrFallback[ports.Connector](p.Applications, none),
		TaskInspector:    portOrFallback[ports.TaskInspector](p.Applications, none),
		MountInspector:   portOrFallback[ports.MountInspector](p.Applications, none),
		SwarmCreator:     portOrFallback[ports.SwarmCreator](p.Shaper, none),
		PortChecker:      portOrFallback[ports.PortChecker](p.Shaper, none),
		Authorizer:       portOrFallback[ports.Authorizer](p.Scheduler, none),
		EarlyStarter:     portOrFallback[ports.EarlyStarter](p.Recoverer, nil),
		Rehearser:        portOrFallback[ports.Rehearser](p.Scheduler, nil),
	}
}

// portOrFallback returns released as a Port if it implements that interface, and otherwise the fallback.
func portOrFallback[Port any](released any, fallback Port) Port {
	if port, has := released.(Port); has {
		return port
	}
	return fallback
}
