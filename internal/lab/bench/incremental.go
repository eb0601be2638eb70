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
)

const (
	volumeBytes      = 2_000_000_000
	archiveLimit     = 100_000_000 // bytes of memory for a full archive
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

// volume has the figures of one volume that is backed up again and again.
type volume struct {
	*application
	config string // directory

	second, stored, restore                 sides
	fullBytes, fullDown                     float64
	down, writing                           []float64
	firstMemory, laterMemory, restoreMemory int64
	fullMemory                              int64
}

// measureVolume measures backups and restores of one large volume.
func (s *server) measureVolume(ctx context.Context, r *report) error {
	err := needRoom(s.dir, s.bytes*5/2)
	if err != nil {
		return err
	}
	n := &volume{application: &application{swarm: s.swarm, name: "app", data: s.lab.Disk("m1", "volumes", "app", "_data"), size: s.bytes}}
	if err := n.start(ctx, "src=app"); err != nil {
		return err
	}
	if err := n.fill(); err != nil {
		return err
	}
	if n.config, err = s.configure("incremental", withIncremental); err != nil {
		return err
	}
	if err := n.measure(ctx, s.rounds()); err != nil {
		return fmt.Errorf("%s: %w", sectionIncremental, err)
	}
	version, err := s.lab.Run(ctx, "m1", "restic version | cut -d ' ' -f 1,2")
	if err != nil {
		return err
	}
	r.notes = append(r.notes, "Both sides used "+strings.TrimSpace(version)+".")
	r.add(n.rows()...)
	return nil
}

// withIncremental is withoutImages, with incremental storage, and a pause that is measured however long it takes.
func withIncremental(config string) string {
	return strings.NewReplacer("  max_age ", "  incremental = true\n  max_age ",
		`{ images = "none" }`, "{\nimages = \"none\"\npause_max = \"5m\"\n}").Replace(withoutImages(config))
}

func (n *volume) measure(ctx context.Context, rounds int) error {
	if err := n.fullArchive(ctx); err != nil {
		return err
	}
	if err := n.firstBackup(ctx); err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{n.quietBackup, n.restores, n.writingBackup} {
		for range rounds {
			if err := step(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// fullArchive stores the volume in full while its service is stopped, and removes the archive again.
func (n *volume) fullArchive(ctx context.Context) error {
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
		_, err := n.requeen(ctx, dir, withRestic(&n.fullMemory), "apply", "-auto-approve", "-backup")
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

// timed adds to times how long run takes.
func (n *volume) timed(what string, times *[]float64, run func() error) error {
	seconds, err := n.seconds(what, run)
	*times = append(*times, seconds)
	return err
}

func (n *volume) backUp(ctx context.Context, memory *int64) error {
	_, err := n.requeen(ctx, n.config, withRestic(memory), "apply", "-auto-approve", "-backup")
	return err
}

const backUpByHand = "cd " + volumeOnHost + " && " + resticByHand + "backup ."

// initResticByHand creates an empty repository for resticByHand, and returns restic's name and version.
func (s *swarm) initResticByHand(ctx context.Context) (string, error) {
	version, err := s.lab.Run(ctx, "m1", allowSFTP+"\nrm -rf /var/lib/docker/by-hand\n"+
		resticByHand+"init >/dev/null\nrestic version | cut -d ' ' -f 1,2")
	return strings.TrimSpace(version), err
}

func (n *volume) firstBackup(ctx context.Context) error {
	if _, err := n.initResticByHand(ctx); err != nil {
		return err
	}
	// Their times are no figure, so they run side by side.
	byHand := make(chan error, 1)
	go func() { byHand <- n.onHost(ctx, backUpByHand) }()
	return errors.Join(n.backUp(ctx, &n.firstMemory), <-byHand)
}

// quietBackup backs up a change in both ways, while the application writes nothing.
func (n *volume) quietBackup(ctx context.Context) error {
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
		if err := n.timed("next backup "+way.what, way.times, way.run); err != nil {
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

// writingBackup backs up a change while the application writes.
func (n *volume) writingBackup(ctx context.Context) error {
	if err := n.change(); err != nil {
		return err
	}
	down, err := n.unavailable(ctx, func() error {
		return n.timed("backup while the application writes", &n.writing, func() error { return n.backUp(ctx, &n.laterMemory) })
	})
	if err != nil {
		return err
	}
	n.down = append(n.down, down)
	return checkOneMoment(filepath.Join(n.config, "repository"))
}

// restores brings the data back in both ways, each into the emptied volume.
func (n *volume) restores(ctx context.Context) error {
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

// rows returns the comparisons.
func (n *volume) rows() []Row {
	size := gigabytes(n.size)
	memory := func(of string, peak int64) Row {
		return compared("memory of "+of, "bytes", []float64{float64(peak)}, "what it may take for 2 GB", []float64{incrementalLimit},
			aimAt(n.size, volumeBytes, Bound{Max: 1, Below: true}))
	}
	full := compared("memory of a full archive", "bytes", []float64{float64(n.fullMemory)}, "what it may take", []float64{archiveLimit}, nil)
	full.Bound = &Bound{Max: 1}
	stored := "storage that a backup of " + size + " adds, 1 % changed"
	return []Row{
		compared("restore of "+size, "s", n.restore.ours, "restic", n.restore.restic, &Bound{Max: 1.1}),
		compared("next backup of "+size+", 1 % changed", "s", n.second.ours, "restic", n.second.restic, nil),
		compared("the same while the application writes", "s", n.writing, "restic, while it does not", n.second.restic, aimAt(n.size, largeBytes, Bound{Max: 2})),
		compared("pause in that backup", "s", n.down, "`quiesce` with a full archive", slices.Repeat([]float64{n.fullDown}, len(n.down)), &Bound{Max: 0.1}),
		compared(stored, "bytes", n.stored.ours, "restic", n.stored.restic, &Bound{Max: 1.1}),
		compared(stored, "bytes", n.stored.ours, "a full archive", slices.Repeat([]float64{n.fullBytes}, len(n.stored.ours)), &Bound{Max: 0.03, Below: true}),
		memory("the first backup of "+size, n.firstMemory),
		memory("the next backups", n.laterMemory),
		memory("a restore", n.restoreMemory),
		full,
	}
}
