package ports

import "context"

// FilesRestorer is a DataRestorer that can put single files back while their volume or directory is in use.
type FilesRestorer interface {
	// RestoreFiles puts paths of d's source back, and sets aside the files that differ from them. bytes is the room
	// that they need. It can be repeated, and also reports with an error what it has done.
	RestoreFiles(ctx context.Context, d DataRestore, paths []string, bytes int64, progress func(StoreProgress)) (FilesRestored, error)
}

// FilesRestored is what came of putting single files back.
type FilesRestored struct {
	Added, Replaced, Unchanged int      // files, without directories
	Asides                     []string // the directories on the host that hold the replaced ones
}
