//go:build lab

package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
)

// mappedUpload is the name of the upload that is written only through mmap.
const mappedUpload = "file-0000001"

// mapsAnUpload overwrites an upload on the manager, and returns its memory. The mapping lasts until the test ends.
func (s *shop) mapsAnUpload(content string) []byte {
	s.t.Helper()
	file, err := os.Create(s.lab.Disk(s.manager, "volumes/shop_uploads/_data", mappedUpload))
	must(s.t, err)
	defer file.Close()
	must(s.t, file.Truncate(int64(len(content))))
	page, err := syscall.Mmap(int(file.Fd()), 0, len(content), syscall.PROT_WRITE, syscall.MAP_SHARED)
	must(s.t, err)
	s.t.Cleanup(func() { must(s.t, syscall.Munmap(page)) })
	copy(page, content)
	return page
}

// skipsResticUntilAWrite backs up the manager's unchanged files, and again after a write to the page of mapsAnUpload.
// That page was dirty when the first backup began. The worker's PostgreSQL needs restic each time.
func (s *shop) skipsResticUntilAWrite(page []byte) {
	s.t.Helper()
	backsUp := func(resticNodes ...string) {
		s.t.Helper()
		if nodes, checks := s.backsUpWatchingRestic(); !slices.Equal(nodes, resticNodes) || checks != len(resticNodes) {
			s.t.Errorf("restic has run on %v and checked %d snapshots here, want both for %v", nodes, checks, resticNodes)
		}
		stored := s.does("backup", "files", "latest", "volume.shop_uploads", mappedUpload, "-out", "-").stdout
		if stored != string(page) {
			s.t.Errorf("the backup has %q of the mapped file, want %q", stored, page)
		}
	}
	backsUp(s.worker)
	copy(page, "new")
	backsUp(s.manager, s.worker)
}

var (
	resticOnHostPattern = regexp.MustCompile(` host (\w+): data_restic\.sh`)
	resticCheckPattern  = regexp.MustCompile(`(?m)\bcheck\b.*$`)
)

// backsUpWatchingRestic makes a backup. It returns the sorted nodes that have run restic, and the number of restic
// checks on this machine, which RQ_LOG does not show.
func (s *shop) backsUpWatchingRestic() (nodes []string, checks int) {
	s.t.Helper()
	dir := s.t.TempDir()
	callLog, wrapper := filepath.Join(dir, "calls.log"), filepath.Join(dir, "restic")
	script := fmt.Sprintf("#!/bin/sh\necho \"$*\" >>\"$0.log\"\nexec %s \"$@\"\n", s.currentRestic())
	must(s.t, os.WriteFile(wrapper, []byte(script), 0o700))
	if r := s.runWith([]string{"RQ_LOG=" + callLog, "RQ_RESTIC=" + wrapper}, "apply", "-auto-approve", "-backup"); r.status != 0 {
		s.t.Fatalf("the backup exits %d", r.status)
	}
	calls, err := os.ReadFile(callLog)
	must(s.t, err)
	local, err := os.ReadFile(wrapper + ".log")
	must(s.t, err)
	for _, match := range resticOnHostPattern.FindAllSubmatch(calls, -1) {
		nodes = append(nodes, string(match[1]))
	}
	slices.Sort(nodes)
	return slices.Compact(nodes), len(resticCheckPattern.FindAll(local, -1))
}
