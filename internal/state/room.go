package state

// ReservedRoom is the bytes that large objects leave free on the disk of a repository.
const ReservedRoom = 256 << 20

// Room is the size of the file system that holds a repository, and what is left of it. A user's quota may be smaller.
type Room struct {
	FreeBytes  int64 `json:"free_bytes"`  // what the login may still write
	TotalBytes int64 `json:"total_bytes"` // the size of the file system
}

// RoomOf returns the Room of a file system that is counted in blocks, or nil if it reports no size.
func RoomOf(freeBlocks, totalBlocks, blockSize uint64) *Room {
	const maxBytes = 1 << 62 // a file system without a limit may report the largest number that it has
	if totalBlocks == 0 || blockSize == 0 || totalBlocks > maxBytes/blockSize {
		return nil
	}
	return &Room{FreeBytes: int64(min(freeBlocks, totalBlocks) * blockSize), TotalBytes: int64(totalBlocks * blockSize)}
}
