package ports

import "context"

// Stager is a DataRestorer that can fetch data while their application still runs.
type Stager interface {
	// StageData lays the data of a restore-volume step beside their place, so that RestoreData has only to swap them
	// in. It changes nothing in the place. Data that it can't lay there now are checked as by ReadyData.
	StageData(ctx context.Context, d DataRestore, progress func(StoreProgress)) error
}
