package main

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"
)

const (
	largeDataBytes = 4_000_000_000
	largeFileBytes = 1_000_000
	processorAim   = 5           // seconds for each GB on requeen's machine
	nextBackupAim  = 1.5         // seconds more than restic
	operatorBits   = 100_000_000 // a second, of a slow link at requeen's machine
	growthFactor   = 5
	byRestic       = "restic"
)

// firstBackupAim is the ratio to restic's time. By SFTP, the server also has to compute each pack's checksum.
var firstBackupAim = map[storageKind]float64{bySFTP: 1.25, inBucket: 1.2}

// largeServer is one server with one large volume, and a second host with its repositories.
type largeServer struct {
	*application
	server  *server
	storage *storageHost
	rounds  int // so far
}

// largeFigures are the values of one kind of storage, one for each round.
type largeFigures struct {
	first, next, recovery             sides
	slowRecovery                      []float64
	backupProcessor, restoreProcessor []float64 // seconds for each GB
}

func (s *server) deployLarge(ctx context.Context, bytes int64) (*largeServer, error) {
	l := &largeServer{server: s, application: &application{swarm: s.swarm, name: "app", data: s.lab.Disk("m1", "volumes", "app", "_data")}}
	err := errors.Join(needRoom(s.dir, bytes), l.start(ctx, "src=app"))
	if err == nil {
		l.storage, err = s.startStorageHost(ctx)
	}
	s.env = bucketEnv
	return l, err
}

// measureLargeData measures backups and recoveries of the volume, with SFTP and with a bucket.
func (s *server) measureLargeData(ctx context.Context, r *report) error {
	l, err := s.deployLarge(ctx, s.amounts.large*7/2)
	if err == nil {
		err = l.growTo(s.amounts.large)
	}
	for _, kind := range storageKinds {
		var f largeFigures
		for round := 0; round < s.rounds() && err == nil && s.wantsStorage(kind); round++ {
			err = l.round(ctx, kind, &f)
		}
		if err == nil && s.wantsStorage(kind) {
			r.add(f.rows(kind, l.size)...)
		}
	}
	return err
}

func (s *server) wantsStorage(kind storageKind) bool {
	return s.storage == "" || s.storage == string(kind)
}

// round begins with empty repositories.
func (l *largeServer) round(ctx context.Context, kind storageKind, f *largeFigures) error {
	if err := l.beginRound(ctx, kind); err != nil {
		return err
	}
	var first ended
	for _, backup := range []struct {
		name, byHand string
		times        *sides
	}{{"first backup", "restic init; night", &f.first}, {"next backup", "night", &f.next}} {
		byHand, err := l.seconds(backup.name+" by restic", func() error { return l.byScript(ctx, kind, backup.byHand) })
		if err != nil {
			return err
		}
		run, err := l.backUp(ctx, backup.name)
		if err != nil {
			return err
		}
		backup.times.ours, backup.times.restic = append(backup.times.ours, rounded(run.took.Seconds())), append(backup.times.restic, byHand)
		if backup.times == &f.first {
			first, err = run, l.rewriteHundredth()
		}
		if err != nil {
			return err
		}
	}
	f.backupProcessor = append(f.backupProcessor, l.perGB(first.processor))
	return l.recoveries(ctx, kind, f)
}

func (l *largeServer) beginRound(ctx context.Context, kind storageKind) (err error) {
	l.rounds++
	err = errors.Join(l.storage.empty(ctx), os.RemoveAll(filepath.Join(l.dir, "config")), os.RemoveAll(filepath.Join(l.dir, "identity.txt")),
		l.swarm.onHost(ctx, "rm -rf /var/lib/requeen /var/backups/night ~/.cache; mkdir -p /srv"), l.storage.admit(ctx))
	if err == nil {
		l.server.config, err = l.initialize(ctx, l.storage.url(kind))
	}
	return err
}

func (l *largeServer) backUp(ctx context.Context, name string) (run ended, err error) {
	_, err = l.seconds(name+" by requeen", func() (err error) {
		run, err = l.requeen(ctx, l.server.config, nil, "apply", "-auto-approve", "-backup")
		return err
	})
	l.say("  %.1f s of processor time on requeen's machine", run.processor.Seconds())
	return run, err
}

func (l *largeServer) recoveries(ctx context.Context, kind storageKind, f *largeFigures) error {
	ours, err := l.recoverByRequeen(ctx, 0)
	if err != nil {
		return err
	}
	f.recovery.ours, f.restoreProcessor = append(f.recovery.ours, ours.seconds), append(f.restoreProcessor, l.perGB(ours.processor))
	if kind == inBucket {
		slow, err := l.recoverByRequeen(ctx, operatorBits)
		if f.slowRecovery = append(f.slowRecovery, slow.seconds); err != nil {
			return err
		}
	}
	byHand, err := l.recovery(ctx, "recovery by restic", func(ctx context.Context) error {
		return l.byScript(ctx, kind, "recover; restore_swarm "+l.address("m1"))
	})
	f.recovery.restic = append(f.recovery.restic, byHand)
	return err
}

// recovered is what a recovery by requeen took.
type recovered struct {
	seconds   float64
	processor time.Duration
	memory    int64
}

// recoverByRequeen measures a recovery. The backup that follows counts for its processor time and memory. linkBits
// limits requeen's own link, unless it is 0.
func (l *largeServer) recoverByRequeen(ctx context.Context, linkBits int) (r recovered, err error) {
	r.seconds, err = l.recovery(ctx, "recovery by requeen", func(ctx context.Context) error {
		if err := l.lab.LimitOperatorLink(ctx, linkBits); err != nil {
			return err
		}
		run, err := l.requeen(ctx, l.server.config, withRestic(&r.memory), "apply", "-auto-approve", "-approve=RQ121,RQ125")
		r.processor = run.processor
		return errors.Join(err, l.lab.LimitOperatorLink(ctx, 0))
	})
	l.say("  %.1f s of processor time and %s on requeen's machine", r.processor.Seconds(), megabytes(r.memory))
	return r, err
}

// recovery replaces the host, and returns after how many seconds of a way the service runs. All its files must be back.
func (l *largeServer) recovery(ctx context.Context, name string, way func(context.Context) error) (float64, error) {
	want, err := checksumOf(l.data)
	if err == nil {
		err = l.server.moveToNewHosts(ctx, "m1")
	}
	if err == nil {
		err = errors.Join(l.storage.admit(ctx), l.script(ctx, l.server.config, "rm -rf state cache; sync"), l.calm(ctx, calmIn))
	}
	if err != nil {
		return 0, err
	}
	var took time.Duration
	err = l.logged(name, func() (err error) {
		took, err = l.timeUntil(ctx, "the service to run", way, func(ctx context.Context) bool {
			time.Sleep(100 * time.Millisecond) // each question takes processor time from the way
			var running []struct{ ID string }
			return l.call(ctx, "m1", "GET", runningTasksPath, nil, &running) == nil && len(running) > 0
		})
		return err
	})
	if err != nil {
		return 0, err
	}
	l.say("%s: %.2f s", name, took.Seconds())
	if have, err := checksumOf(l.data); err != nil || have != want {
		return 0, errors.Join(err, errors.New(name+": the volume has other files than before"))
	}
	return rounded(took.Seconds()), nil
}

// byScript runs functions of server.sh on the host.
func (l *largeServer) byScript(ctx context.Context, kind storageKind, functions string) error {
	return l.runScript(ctx, l.storage.resticRepository(kind), nil, functions)
}

func (l *largeServer) perGB(processor time.Duration) float64 {
	return rounded(processor.Seconds() / (float64(l.size) / 1e9))
}

// growTo adds files that don't compress, until the volume has a size.
func (l *largeServer) growTo(bytes int64) error {
	l.say("making %s of data in %s", megabytes(bytes-l.size), l.data)
	for ; l.size < bytes; l.size += largeFileBytes {
		if err := l.writeFile(l.size / largeFileBytes); err != nil {
			return err
		}
	}
	return nil
}

func (l *largeServer) rewriteHundredth() error {
	for number := int64(0); number < l.size/largeFileBytes; number += 100 {
		if err := l.writeFile(number); err != nil {
			return err
		}
	}
	return nil
}

func (l *largeServer) writeFile(number int64) error {
	dir, content := filepath.Join(l.data, fmt.Sprintf("%03d", number/100)), make([]byte, largeFileBytes)
	var seed [32]byte
	copy(seed[:], fmt.Sprint(number, " ", l.rounds))
	_, _ = rand.NewChaCha8(seed).Read(content) // it never fails
	return errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, fmt.Sprintf("%02d", number%100)), content, 0o600))
}

// checksumOf returns a checksum of the names and contents of the files below a directory.
func checksumOf(dir string) (uint32, error) {
	sum := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	files, err := filesOf(dir)
	for _, name := range files {
		content, unread := os.ReadFile(name)
		_, _ = io.WriteString(sum, name)
		_, _ = sum.Write(content)
		err = errors.Join(err, unread)
	}
	return sum.Sum32(), err
}

func (f *largeFigures) rows(kind storageKind, size int64) []Row {
	of, aim := gigabytes(size)+", "+kind.words(), func(most float64) *Bound { return aimAt(size, largeDataBytes, Bound{Max: most}) }
	later := slices.Clone(f.next.restic)
	for i := range later {
		later[i] += nextBackupAim
	}
	processor := func(what string, seconds []float64) Row {
		return compared("processor time for each GB of "+what+", "+kind.words(), "s", seconds, "the aim", slices.Repeat([]float64{processorAim}, len(seconds)), aim(1))
	}
	rows := []Row{
		compared("first backup of "+of, "s", f.first.ours, byRestic, f.first.restic, aim(firstBackupAim[kind])),
		compared("next backup of "+of+", 1 % changed", "s", f.next.ours, byRestic, f.next.restic, nil),
		compared("next backup of "+of+", 1 % changed", "s", f.next.ours, "restic and 1.5 s", later, aim(1)),
		compared("recovery of "+of, "s", f.recovery.ours, byRestic, f.recovery.restic, aim(1.2)),
		processor("a first backup", f.backupProcessor),
		processor("a recovery", f.restoreProcessor),
	}
	if len(f.slowRecovery) == 0 {
		return rows
	}
	slow, carried := fmt.Sprintf("that recovery with %d Mbit/s at requeen's machine", operatorBits/1_000_000), float64(size)*8/operatorBits
	return append(rows, compared(slow, "s", f.slowRecovery, "the data over that link", slices.Repeat([]float64{carried}, len(f.slowRecovery)), nil),
		compared(slow, "s", f.slowRecovery, "without the limit", f.recovery.ours, aim(1.2)))
}

// measureGrowth compares one recovery from a bucket with one of five times the data.
func (s *server) measureGrowth(ctx context.Context, r *report) error {
	sizes := []int64{s.amounts.large, s.amounts.large * growthFactor}
	l, err := s.deployLarge(ctx, sizes[1]*21/10)
	if err == nil {
		err = l.beginRound(ctx, inBucket)
	}
	runs := make([]recovered, len(sizes))
	for i := 0; i < len(sizes) && err == nil; i++ {
		if err = l.growTo(sizes[i]); err == nil {
			_, err = l.backUp(ctx, "backup")
		}
		if err == nil {
			runs[i], err = l.recoverByRequeen(ctx, 0)
		}
	}
	if err != nil {
		return err
	}
	small, large := gigabytes(sizes[0]), gigabytes(sizes[1])
	r.add(compared("recovery of "+large+", "+inBucket.words(), "s", []float64{runs[1].seconds}, "five times that of "+small, []float64{growthFactor * runs[0].seconds}, &Bound{Max: 1.1}),
		compared("memory of that recovery", "bytes", []float64{float64(runs[1].memory)}, "that of "+small, []float64{float64(runs[0].memory)}, &Bound{Max: 1.2}))
	return nil
}
