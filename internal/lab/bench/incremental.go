package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

const (
	largeBytes       = 20_000_000_000
	incrementalLimit = 150_000_000 // bytes of memory where requeen runs

	// By hand, restic reaches its repository through the host's own sshd, on the disk of all others.
	resticByHand = "RESTIC_PASSWORD=bench restic -q -r sftp:localhost:/var/lib/docker/by-hand "
	allowSFTP    = `set -e; mkdir -p ~/.ssh; cd ~/.ssh
[ -e id_ed25519 ] || ssh-keygen -q -t ed25519 -N '' -f id_ed25519
cat id_ed25519.pub >>authorized_keys
echo "localhost $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >>known_hosts`
	volumeOnHost = "/var/lib/docker/volumes/app/_data"
)

// sides are requeen's and restic's values of one figure.
type sides struct{ ours, restic []float64 }

// nights are the figures of one volume that is backed up again and again.
type nights struct {
	*application
	config string // directory

	first, second, stored, restore          sides
	fullBytes, fullDown                     float64
	down, writing                           []float64
	firstMemory, laterMemory, restoreMemory int64
}

// sizeOr returns the size that the flags ask for, or a section's own.
func (b *bench) sizeOr(own int64) int64 {
	switch {
	case b.bytes > 0:
		return b.bytes
	case b.quick:
		return quickSize
	}
	return own
}

// upForRestic makes a lab of one node, if its disk has room for data of this size and for what is made of them.
func (b *bench) upForRestic(ctx context.Context, size int64, packages map[string]string) (*swarm, error) {
	packages["restic"] = "restic"
	if err := lab.Install(ctx, packages, func(line string) { b.say("  %s", line) }); err != nil {
		return nil, err
	}
	b.machine = thisMachine()
	s, err := b.upWith(ctx, lab.Options{Name: labIncremental, Managers: 1})
	if err != nil {
		return s, err
	}
	return s, needRoom(s.dir, size*5/2)
}

func (b *bench) incremental(ctx context.Context, keep func(Section) error) error {
	if !b.wants(sectionIncremental) {
		return nil
	}
	size, rounds := b.sizeOr(archiveSize), b.rounds(3)
	s, err := b.upForRestic(ctx, size, map[string]string{})
	if s != nil {
		defer s.down()
	}
	if err != nil {
		return err
	}
	n := &nights{application: &application{swarm: s, name: "app", data: s.lab.Disk("m1", "volumes", "app", "_data"), size: size, kinds: mixed}}
	if err := n.start(ctx, "src=app"); err != nil {
		return err
	}
	if err := n.fill(); err != nil {
		return err
	}
	if n.config, err = s.configure("incremental", withIncremental); err != nil {
		return err
	}
	if err := n.measure(ctx, rounds); err != nil {
		return fmt.Errorf("%s: %w", sectionIncremental, err)
	}
	version, err := s.lab.Run(ctx, "m1", "restic version")
	if err != nil {
		return err
	}
	note := fmt.Sprintf("The volume had %s. Version: %s.", gigabytes(size), strings.TrimSpace(version))
	return keep(s.section(sectionIncremental, s.engine, []string{note}, n.rows(size > archiveSize)))
}

// withIncremental is withoutImages, with incremental storage, and a pause that is measured however long it takes.
func withIncremental(config string) string {
	return strings.NewReplacer("  max_age ", "  incremental = true\n  max_age ",
		`{ images = "none" }`, "{\nimages = \"none\"\npause_max = \"5m\"\n}").Replace(withoutImages(config))
}

func (n *nights) measure(ctx context.Context, rounds int) error {
	if err := n.fullArchive(ctx); err != nil {
		return err
	}
	if err := n.firstNight(ctx); err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{n.quietNight, n.restores, n.writingNight} {
		for range rounds {
			if err := step(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// fullArchive stores the volume in full while its service is stopped, and removes the archive again.
func (n *nights) fullArchive(ctx context.Context) error {
	dir, err := n.configure("full", func(text string) string {
		return strings.Replace(text, "  swarm {", `  volume "app" {
    node    = "m1"
    volume  = "app"
    quiesce = ["app"]
  }

  swarm {
    consistency = "live"`, 1)
	})
	if err != nil {
		return err
	}
	syscall.Sync()
	n.fullDown, err = n.unavailable(ctx, func() error {
		_, err := n.requeen(ctx, dir, nil, "apply", "-auto-approve", "-backup")
		return err
	})
	if err != nil {
		return err
	}
	stored, err := contentOf(filepath.Join(dir, "repository"))
	n.fullBytes = float64(stored)
	n.say("full archive: %s, and the application was down for %.2f s", megabytes(stored), n.fullDown)
	return errors.Join(err, os.RemoveAll(dir))
}

// timed adds to times how long run takes, from a disk that has nothing left to write.
func (n *nights) timed(what string, times *[]float64, run func() error) error {
	syscall.Sync()
	begin := time.Now()
	if err := run(); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	*times = append(*times, rounded(time.Since(begin).Seconds()))
	n.say("%s: %.2f s", what, last(*times))
	return nil
}

func (n *nights) backUp(ctx context.Context, memory *int64) error {
	_, err := n.requeen(ctx, n.config, withRestic(memory), "apply", "-auto-approve", "-backup")
	return err
}

const backUpByHand = "cd " + volumeOnHost + " && " + resticByHand + "backup ."

func (n *nights) firstNight(ctx context.Context) error {
	if _, err := n.lab.Run(ctx, "m1", allowSFTP); err != nil {
		return err
	}
	if err := n.timed("first night by requeen", &n.first.ours, func() error { return n.backUp(ctx, &n.firstMemory) }); err != nil {
		return err
	}
	return n.timed("first night by hand", &n.first.restic, func() error { return n.onHost(ctx, resticByHand+"init && "+backUpByHand) })
}

// quietNight backs up a change in both ways, while the application writes nothing.
func (n *nights) quietNight(ctx context.Context) error {
	if err := n.change(); err != nil {
		return err
	}
	for _, way := range []struct {
		what, repository string
		times, stored    *[]float64
		run              func() error
	}{
		{"by requeen", filepath.Join(n.config, "repository"), &n.second.ours, &n.stored.ours, func() error { return n.backUp(ctx, &n.laterMemory) }},
		{"by hand", n.lab.Disk("m1", "by-hand"), &n.second.restic, &n.stored.restic, func() error { return n.onHost(ctx, backUpByHand) }},
	} {
		before, err := contentOf(way.repository)
		if err != nil {
			return err
		}
		if err := n.timed("second night "+way.what, way.times, way.run); err != nil {
			return err
		}
		after, err := contentOf(way.repository)
		if err != nil {
			return err
		}
		*way.stored = append(*way.stored, float64(after-before))
	}
	return nil
}

// writingNight backs up a change while the application writes.
func (n *nights) writingNight(ctx context.Context) error {
	if err := n.change(); err != nil {
		return err
	}
	down, err := n.unavailable(ctx, func() error {
		return n.timed("night while the application writes", &n.writing, func() error { return n.backUp(ctx, &n.laterMemory) })
	})
	if err != nil {
		return err
	}
	n.down = append(n.down, down)
	return checkOneMoment(filepath.Join(n.config, "repository"))
}

// restores brings the data back in both ways, each into the emptied volume.
func (n *nights) restores(ctx context.Context) error {
	want, err := filesOf(n.data)
	if err != nil {
		return err
	}
	for _, way := range []struct {
		what  string
		times *[]float64
		run   func() error
	}{
		{"restore by hand", &n.restore.restic, func() error {
			return n.onHost(ctx, resticByHand+"restore latest --target "+volumeOnHost+" && sync -f "+volumeOnHost)
		}},
		{"restore by requeen", &n.restore.ours, func() error {
			_, err := n.requeen(ctx, n.config, withRestic(&n.restoreMemory), "apply", "-auto-approve", "-approve=RQ135", "-restore=latest", "-only=volume.app")
			return err
		}},
	} {
		if _, err := n.lab.Run(ctx, "m1", "rm -rf "+volumeOnHost+"/* "+volumeOnHost+".requeen-*"); err != nil {
			return err
		}
		if err := n.timed(way.what, way.times, way.run); err != nil {
			return err
		}
		if have, err := filesOf(n.data); err != nil || len(have) != len(want) {
			return errors.Join(err, fmt.Errorf("%s: %d of %d files are back", way.what, len(have), len(want)))
		}
	}
	return nil
}

// rows returns the comparisons. Memory has no aim above the usual size.
func (n *nights) rows(isLarge bool) []Row {
	memoryAim := &Bound{Max: 1, Below: true}
	if isLarge {
		memoryAim = nil
	}
	row := func(what, unit string, ours []float64, other string, others []float64, aim *Bound) Row {
		return Row{What: gigabytes(n.size) + ": " + what, Ours: Series{"requeen", unit, ours}, Other: Series{other, unit, others}, Aim: aim}
	}
	memory := func(of string, peak int64) Row {
		return row("memory of "+of, "bytes", []float64{float64(peak)}, "what it may take for 2 GB", []float64{incrementalLimit}, memoryAim)
	}
	const stored = "bytes stored in the second night"
	return []Row{
		row(stored, "bytes", n.stored.ours, "restic", n.stored.restic, &Bound{Max: 1.1}),
		row(stored, "bytes", n.stored.ours, "a full archive", slices.Repeat([]float64{n.fullBytes}, len(n.stored.ours)), &Bound{Max: 0.03, Below: true}),
		row("time of the first night", "s", n.first.ours, "restic", n.first.restic, nil),
		row("time of the second night", "s", n.second.ours, "restic", n.second.restic, nil),
		row("the same while the application writes", "s", n.writing, "restic, while it does not", n.second.restic, nil),
		row("time of a restore", "s", n.restore.ours, "restic", n.restore.restic, nil),
		row("the application is unavailable", "s", n.down, "`quiesce` with a full archive", slices.Repeat([]float64{n.fullDown}, len(n.down)), &Bound{Max: 0.1}),
		memory("the first night", n.firstMemory),
		memory("later nights", n.laterMemory),
		memory("a restore", n.restoreMemory),
	}
}

func gigabytes(n int64) string { return fmt.Sprintf("%g GB", float64(n)/1e9) }
