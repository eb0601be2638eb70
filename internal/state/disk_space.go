package state

// MinFreeRepositoryBytes is the number of bytes that writes of large objects must leave free on a repository's disk.
const MinFreeRepositoryBytes = 256 << 20

// Room is the total and the free space of the file system that holds a repository. A user's quota may be smaller.
type Room struct {
	FreeBytes  int64 `json:"free_bytes"`  // the free space that is available to requeen's user
	TotalBytes int64 `json:"total_bytes"` // the size of the file system
}

// DiskSpaceFromBlocks converts a file system's block counts into its free and total bytes. It returns nil if the file
// system reports no meaningful size.
func DiskSpaceFromBlocks(freeBlocks, totalBlocks, blockSize uint64) *Room {
	const maxBytes = 1 << 62 // a file system without a limit may report the largest possible number
	if totalBlocks == 0 || blockSize == 0 || totalBlocks > maxBytes/blockSize {
		return nil
	}
	return &Room{
		FreeBytes:  int64(min(freeBlocks, totalBlocks) * blockSize),
		TotalBytes: int64(totalBlocks * blockSize),
	}
}
