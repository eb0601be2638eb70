// Instep counts in the file "counter" of each directory that it is given, one after the other, and only through
// mmap. At any moment no counter is ahead of an earlier one, and the first is at most one ahead of the last.
// It also rewrites one file all the time, so that only a pause brings it to rest.
//
// Usage: instep PULSE-FILE DIRECTORY…
package main

import (
	"log"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

func main() {
	var counters []*atomic.Uint64
	for _, dir := range os.Args[2:] {
		file, err := os.OpenFile(filepath.Join(dir, "counter"), os.O_RDWR|os.O_CREATE, 0o644)
		if err == nil {
			err = file.Truncate(8)
		}
		if err != nil {
			log.Fatal(err)
		}
		page, err := syscall.Mmap(int(file.Fd()), 0, 8, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
		if err != nil {
			log.Fatal(err)
		}
		counters = append(counters, (*atomic.Uint64)(unsafe.Pointer(&page[0])))
	}
	go pulse(os.Args[1])
	for n := uint64(1); ; n++ {
		for _, counter := range counters {
			counter.Store(n)
			time.Sleep(2 * time.Millisecond)
		}
	}
}

// pulse changes a file's times with each write. A write through mmap does so only once after a flush, which leaves
// quiet instants.
func pulse(name string) {
	file, err := os.Create(name)
	for ; err == nil; time.Sleep(time.Millisecond) {
		_, err = file.WriteAt([]byte{1}, 0)
	}
	log.Fatal(err)
}
