package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
)

// application is a service that appends the time to one file of its data and rewrites another, twenty times a second,
// for as long as the file "writing" is there. A file that only grows would need no pause.
type application struct {
	*swarm
	name    string
	data    string // its directory, as this machine sees it
	size    int64
	changes int
}

const applicationScript = `set -e
docker image inspect localhost/heartbeat:1 >/dev/null 2>&1 ||
	tar -ch /bin/sh /bin/sleep $(ldd /bin/sh /bin/sleep | grep -o '/[^ ]*\.so[^ ]*' | sort -u) 2>/dev/null | docker import - localhost/heartbeat:1
docker service create -dq --no-resolve-image --name %s --mount %s,dst=/data localhost/heartbeat:1 /bin/sh -c 'trap exit TERM
while :; do
	[ -e /data/writing ] && read -r now _ </proc/uptime && echo $now >>/data/beats && echo $now >/data/state
	/bin/sleep 0.05
done'`

// start starts the service with a mount.
func (a *application) start(ctx context.Context, mount string) error {
	if _, err := a.lab.Run(ctx, "m1", fmt.Sprintf(applicationScript, a.name, mount)); err != nil {
		return err
	}
	return a.lab.WaitServices(ctx, "m1")
}

func (a *application) fill() error {
	a.say("making %s of data in %s", megabytes(a.size), a.data)
	return fillDirectory(a.data, a.size)
}

func (a *application) onHost(ctx context.Context, script string) error {
	return a.script(ctx, a.dir, "on m1 '"+script+"' </dev/null")
}

// change overwrites 1 % of the data with new content of the same kinds: every hundredth small file, and the
// beginning of one large file of each kind.
func (a *application) change() error {
	a.changes++
	for _, kind := range mixed {
		if kind.name == "sparse" { // its holes would count as content; the others make up for its share
			continue
		}
		fresh := filepath.Join(a.dir, fmt.Sprint(kind.name, a.changes)) // the name is the seed
		if err := os.Mkdir(fresh, 0o700); err != nil {
			return err
		}
		if err := kind.make(fresh, a.size*int64(kind.share)/98/100); err != nil {
			return err
		}
		if err := errors.Join(overwrite(filepath.Join(a.data, kind.name), fresh, a.changes), os.RemoveAll(fresh)); err != nil {
			return err
		}
	}
	return nil
}

// overwrite writes the files of fresh over files of dir that are evenly spread, from the one with the number first on.
func overwrite(dir, fresh string, first int) error {
	from, err := filesOf(fresh)
	if err != nil {
		return err
	}
	to, err := filesOf(dir)
	if err != nil {
		return err
	}
	for i, name := range from {
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		f, err := os.OpenFile(to[(first+i*len(to)/len(from))%len(to)], os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		_, err = f.Write(data)
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// filesOf returns the regular files below a directory, sorted.
func filesOf(dir string) (files []string, err error) {
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			files = append(files, path)
		}
		return err
	})
	return files, err
}

// unavailable lets the application write while run runs, and returns the longest gap in its writing, in seconds.
func (a *application) unavailable(ctx context.Context, run func() error) (float64, error) {
	writing, file := filepath.Join(a.data, "writing"), filepath.Join(a.data, "beats")
	if err := errors.Join(os.WriteFile(file, nil, 0o600), os.WriteFile(writing, nil, 0o600)); err != nil {
		return 0, err
	}
	defer os.Remove(writing)
	var beats []byte
	nextBeat := func() error {
		before, _ := os.ReadFile(file)
		return a.eventually(ctx, backIn, "the application to write", func() bool {
			beats, _ = os.ReadFile(file)
			return len(beats) > len(before)
		})
	}
	for _, step := range []func() error{nextBeat, run, nextBeat} {
		if err := step(); err != nil {
			return 0, err
		}
	}
	return longestGap(string(beats))
}

// newestManifest reads the manifest of the last backup in a repository's directory.
func newestManifest(repository string) (state.Backup, error) {
	manifests, _ := filepath.Glob(filepath.Join(repository, "*", "*", layout.ManifestName))
	if len(manifests) == 0 {
		return state.Backup{}, fmt.Errorf("there is no backup in %s", repository)
	}
	return readManifest(slices.Max(manifests))
}

// checkOneMoment fails unless the last backup in a repository has the application's data as of one moment: another
// copy costs the application nothing.
func checkOneMoment(repository string) error {
	m, err := newestManifest(repository)
	if err != nil {
		return err
	}
	data := slices.DeleteFunc(m.Data, func(d state.BackupData) bool { return d.Kind == state.DataImage })
	if len(data) != 1 || data[0].Consistency != state.DataPaused || data[0].Missing || data[0].Disturbed {
		return fmt.Errorf("the data were not copied as of one moment: %+v", data)
	}
	return nil
}

// longestGap returns the largest difference between one number of a text and the next.
func longestGap(text string) (float64, error) {
	var longest, before float64
	for i, field := range strings.Fields(text) {
		now, err := strconv.ParseFloat(field, 64)
		if err != nil {
			return 0, err
		}
		if i > 0 {
			longest = max(longest, now-before)
		}
		before = now
	}
	return rounded(longest), nil
}

// withRestic returns a watch that keeps in most the largest sum of the resident memory of a process and
// its restic children.
func withRestic(most *int64) watch {
	return func(pid int, stop <-chan struct{}) {
		tick := time.NewTicker(20 * time.Millisecond)
		defer tick.Stop()
		for {
			sum := resident(strconv.Itoa(pid))
			// A glob would list the directory of each thread, which takes a tenth of a processor from requeen.
			threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
			for _, thread := range threads {
				children, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/children", pid, thread.Name()))
				for child := range strings.FieldsSeq(string(children)) {
					if strings.HasPrefix(word("/proc/"+child+"/comm", 0), "restic") {
						sum += resident(child)
					}
				}
			}
			*most = max(*most, sum)
			select {
			case <-stop:
				return
			case <-tick.C:
			}
		}
	}
}

// resident returns the bytes that a process has in memory now.
func resident(pid string) int64 {
	pages, _ := strconv.ParseInt(word("/proc/"+pid+"/statm", 1), 10, 64)
	return pages * int64(os.Getpagesize())
}
