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

// application is a service that appends the time to a file of its data, twenty times a second, for as long as
// the file "writing" is there.
type application struct {
	*swarm
	name   string
	data   string // its directory, as this machine sees it
	size   int64
	nights int
}

const applicationScript = `set -e
docker image inspect heartbeat >/dev/null 2>&1 ||
	tar -ch /bin/sh /bin/sleep $(ldd /bin/sh /bin/sleep | grep -o '/[^ ]*\.so[^ ]*' | sort -u) 2>/dev/null | docker import - heartbeat
docker service create -dq --no-resolve-image --name %s --mount %s,dst=/data heartbeat /bin/sh -c 'trap exit TERM
while :; do
	[ -e /data/writing ] && read -r now _ </proc/uptime && echo $now >>/data/beats
	/bin/sleep 0.05
done'`

// start starts the service with a mount, and fills its data.
func (a *application) start(ctx context.Context, mount string) error {
	if _, err := a.lab.Run(ctx, "m1", fmt.Sprintf(applicationScript, a.name, mount)); err != nil {
		return err
	}
	if err := a.lab.WaitServices(ctx, "m1"); err != nil {
		return err
	}
	a.say("making %s of mixed data in %s", megabytes(a.size), a.data)
	return fillDirectory(a.data, a.size)
}

// stop removes the service, and waits for the end of its container.
func (a *application) stop(ctx context.Context) error {
	_, err := a.lab.Run(ctx, "m1", fmt.Sprintf(`c=$(docker ps -q --filter name=%[1]s.); docker service rm %[1]s && { docker wait $c || true; }`, a.name))
	return err
}

// change overwrites 1 % of the data with new content of the same kinds: every hundredth small file, and the
// beginning of one large file of each kind.
func (a *application) change() error {
	a.nights++
	for _, kind := range mixed {
		if kind.name == "sparse" { // its holes would count as content; the others make up for its share
			continue
		}
		fresh := filepath.Join(a.dir, fmt.Sprint(kind.name, a.nights)) // the name is the seed
		if err := os.Mkdir(fresh, 0o700); err != nil {
			return err
		}
		if err := kind.make(fresh, a.size*int64(kind.share)/98/100); err != nil {
			return err
		}
		if err := errors.Join(overwrite(filepath.Join(a.data, kind.name), fresh, a.nights), os.RemoveAll(fresh)); err != nil {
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

// checkPaused fails unless the last backup in the repository of a configuration is of one moment: a copy
// that is not costs the application nothing.
func checkPaused(dir string) error {
	manifests, _ := filepath.Glob(filepath.Join(dir, "repository", labIncremental, "*", layout.ManifestName))
	if len(manifests) == 0 {
		return fmt.Errorf("there is no backup in %s", dir)
	}
	m, err := readManifest(slices.Max(manifests))
	if err != nil {
		return err
	}
	if len(m.Data) != 1 || m.Data[0].Consistency != state.DataPaused || m.Data[0].IsDoubtful() {
		return fmt.Errorf("the data were not copied in a pause: %+v", m.Data)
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
			lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
			for _, list := range lists {
				children, _ := os.ReadFile(list)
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
