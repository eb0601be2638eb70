// Package backup does the steps of a backup: it copies a manager's state, stores data, and copies and prunes backups.
package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/drill"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/swarmcopy"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/internal/world/raftdir"
)

// Effects does the steps of backups.
type Effects struct {
	Reach    *reach.Reach
	Keys     *keyring.Ring
	Contents *contents.Reader
	Drills   *drill.Effects
}

// putKey stores the unlock key beside the backup where that is declared; in clear it
// is stored nowhere.
func (room *Effects) putKey(ctx context.Context, writer *repository.Writer, manifest *state.Backup, key []byte) error {
	if len(key) == 0 || manifest.PlainStored || !room.Reach.StoresUnlockKeyByBlock[manifest.Backup] {
		return nil
	}
	return keyring.StoreKey(ctx, writer, manifest, key)
}

// Store makes the host's copy a backup. The copy is proved readable on a
// private, memory-backed copy before a byte of it is encrypted and stored, and
// what is stored are the very bytes that were proved.
func (room *Effects) Store(ctx context.Context, req ports.StoreRequest, progress func(ports.StoreProgress)) (state.Backup, error) {
	repo, err := room.Reach.OpenRepositoryForBackup(ctx, req.Run.Repository, reach.WithReadBackProgress(progress))
	if err != nil {
		return state.Backup{}, err
	}
	defer repo.Close()
	// All that does not depend on the copy goes on while that is fetched and proved.
	var background sync.WaitGroup
	defer background.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	listening := room.startListeningPortsQuery(ctx, req.Data)
	given := req // The background must not read req, whose data are replaced below.
	recorded := sync.OnceValue(func() runRecords { return room.recordRun(ctx, given) })
	background.Go(func() { recorded() })
	// This run has the repository's lock, so nobody else writes there: what a
	// cut upload left an hour ago will not be finished. What of it can't be removed takes room,
	// and keeps no backup from being stored.
	sweep := sync.OnceFunc(func() {
		_, _ = repo.Sweep(ctx, func(id string) bool { return id == given.Run.ID }, cutFor, room.Reach.Now())
	})
	background.Go(sweep)
	begin := sync.OnceValues(func() (*repository.Writer, error) { return begun(ctx, repo, given.Run.ID, given.Data) })
	// A drill may find damage in what was stored ahead, and reading archives back is in vain if the copy is bad.
	if req.Drill == "" && !slices.ContainsFunc(ahead(req.Data), func(o state.StoredObject) bool { return !o.InRestic() }) {
		background.Go(func() { _, _ = begin() })
	}
	earlier, err := repo.List(ctx)
	if err != nil {
		return state.Backup{}, err
	}
	// What a killed run and its janitor left of plaintext goes first.
	if _, err := privatedir.Sweep(); err != nil {
		return state.Backup{}, err
	}
	private, err := privatedir.New(ctx, "backup")
	if err != nil {
		return state.Backup{}, err
	}
	defer private.Close()
	copied, err := room.fetch(ctx, private, req, progress)
	if err != nil {
		return state.Backup{}, err
	}
	report, key, err := room.prove(ctx, copied, req, progress)
	if err != nil {
		return state.Backup{}, err
	}
	manifest := room.manifest(req, report, key)
	manifest.Gaps, manifest.Misdated = state.RecentBackupGaps(req.Run.Backup, room.Reach.MaxAgeByBackupBlock[req.Run.Backup], earlier, manifest.TakenAt), state.FutureDatedBackupIDs(earlier, room.Reach.Now())
	earlier = slices.DeleteFunc(earlier, func(b state.Backup) bool { return b.IsUndo() }) // no backup continues those
	earlier = lineage.BackupsContinuedBy(manifest, takenBefore(earlier, manifest.TakenAt, room.Reach.Now()))
	manifest.Suspect = raftdir.Suspect(report, sinceAcceptedFork(req, earlier), req.Emptied)
	manifest.Nodes, manifest.Omitted, manifest.Containers = req.Nodes, req.Omitted, req.Containers
	manifest.Excluded, manifest.Homeless, manifest.Only, manifest.TaskImages = req.Excluded, req.Homeless, req.Only, req.TaskImages
	manifest.AfterRestore, manifest.Undoes = req.AfterRestore, req.Undoes
	if req.Drill != "" { // Otherwise the answers may arrive during the upload.
		manifest.Listening = listening()
	}
	manifest.UnstoredImages = room.confirmUnstoredImages(ctx, req.UnstoredImages, copied, key, earlier)
	if req.Quick {
		manifest.Kind = state.KindQuick
	}
	req.Data = room.markCrashLoopingDatabases(ctx, req, earlier, progress)
	req.Data = markSuspect(req, earlier)
	copies := lists.Map(req.Data, func(d ports.StoredData) state.BackupData { return d.Data })
	manifest.StoppedServers = state.DatabaseServersNotFoundRunning(req.Services, copies, earlier)
	if !req.Quick {
		earlier = lists.Filter(earlier, func(b state.Backup) bool { return !slices.Contains(manifest.Misdated, b.ID) })
		manifest.Changes = verdict.DataChangesForManifest(copies, req.Run.Backup, earlier, manifest.TakenAt, manifest.Gaps...)
		verdict.RecordApplications(&manifest, req.Services, slices.ContainsFunc(copies, func(d state.BackupData) bool { return d.Found }), earlier)
		verdict.MarkRepairedDataLosses(&manifest, copies, earlier)
	}
	if err := room.Drills.Drilled(ctx, drill.DrillLimit, copied, key, req, &manifest, progress); err != nil {
		return state.Backup{}, err
	}
	data := recorded().applyTo(req)
	sweep()
	writer, err := begin()
	if err != nil {
		return state.Backup{}, err
	}
	background.Go(func() { room.noteDisks(ctx, req.DataRoots) })
	if err := room.putObjects(ctx, writer, copied, &manifest, key, data, progress); err != nil {
		return state.Backup{}, abort(ctx, writer, err)
	}
	manifest.Listening = listening()
	stored, err := room.openAndCommit(ctx, repo, writer, manifest, key, progress)
	if err == nil {
		background.Wait()
	}
	return stored, err
}

// openAndCommit commits a backup, and opens it with the identity. A small one is opened first, so that its manifest is
// written only once.
func (room *Effects) openAndCommit(
	ctx context.Context, repo *repository.Repository, writer *repository.Writer, manifest state.Backup, key []byte,
	progress func(ports.StoreProgress),
) (state.Backup, error) {
	uncommitted, written := writer.Uncommitted(ctx, manifest), manifest
	var noting sync.WaitGroup
	defer noting.Wait()
	if uncommitted != nil && room.opens(ctx, uncommitted, manifest, key, progress) {
		repository.MarkChecked(&written, contents.LevelRaft, !manifest.PlainStored, room.Reach.Now().UTC())
		manifest.OpenedAt = written.OpenedAt
		noting.Go(func() { noteKeyHolder(ctx, repo, written) })
	}
	if err := writer.Commit(ctx, written); err != nil {
		return state.Backup{}, abort(ctx, writer, err)
	}
	room.reportStored(repo, &manifest)
	if uncommitted == nil {
		room.openBack(ctx, repo, &manifest, key, progress)
	}
	return manifest, nil
}

// abort removes what a failed backup has put, and returns the failure together with its own.
func abort(ctx context.Context, writer *repository.Writer, failure error) error {
	return errors.Join(failure, writer.Abort(context.WithoutCancel(ctx)))
}

func (room *Effects) reportStored(repo *repository.Repository, b *state.Backup) {
	if room.Reach.OnBackupStored != nil {
		room.Reach.OnBackupStored(repo.Name(), b)
	}
}

// markSuspect returns a request's data with those marked that do not continue their last good copies.
func markSuspect(req ports.StoreRequest, earlier []state.Backup) []ports.StoredData {
	list := slices.Clone(req.Data)
	copies := lists.Map(list, func(d ports.StoredData) state.BackupData { return d.Data })
	for i, d := range verdict.MarkSuspectCopies(copies, req.Run.Backup, earlier, func(id string) bool { return slices.Contains(req.Accepted, id) }) {
		list[i].Data = d
	}
	return list
}

// noteDisks has every manager note the disk that its state is on: after a power cut any may lack it. One
// that does not answer does so with the next backup.
func (room *Effects) noteDisks(ctx context.Context, dataRoots map[string]string) {
	parallel.Each(slices.Sorted(maps.Keys(dataRoots)), reach.MaxConcurrentNodes, func(name string) {
		if h, err := room.Reach.Host(name); err == nil {
			call, cancel := context.WithTimeout(ctx, reach.EngineCallTimeout)
			defer cancel()
			_ = h.NoteDisk(call, path.Join(dataRoots[name], "swarm"))
		}
	})
}

// takenBefore leaves out the backups that were taken while a copy waited on its host, since its run
// was cut: that the swarm has gone on is no sign that it went back. One that is of the future was
// dated by a wrong clock, and may well be an earlier one.
func takenBefore(list []state.Backup, copied, now time.Time) []state.Backup {
	return slices.DeleteFunc(slices.Clone(list), func(b state.Backup) bool { return b.TakenAt.After(copied) && !b.TakenAt.After(now) })
}

// openBack opens what was stored with the identity, where it is at hand, and
// records that it opens (safety rule 24). A backup that does not open with this
// identity may open with another of its recipients' and is kept: status goes on
// to say that nobody opened it.
func (room *Effects) openBack(ctx context.Context, repo *repository.Repository, b *state.Backup, unlockKey []byte, progress func(ports.StoreProgress)) {
	if !room.opens(ctx, repo.WithNewCache(), *b, unlockKey, progress) {
		return
	}
	var noting sync.WaitGroup
	defer noting.Wait()
	opened := *b
	noting.Go(func() { noteKeyHolder(ctx, repo, opened) })
	if at := room.Reach.Now().UTC(); repo.RecordChecked(ctx, b.ID, contents.LevelRaft, !b.PlainStored, at) == nil && !b.PlainStored {
		b.OpenedAt = at
	}
}

// opens reports whether the identity is at hand, and opens the backup down to its raft log.
func (room *Effects) opens(
	ctx context.Context, repo *repository.Repository, b state.Backup, unlockKey []byte, progress func(ports.StoreProgress),
) bool {
	identity := room.Reach.Repositories[repo.Name()].IdentityFile
	if _, err := os.Stat(identity); identity == "" || err != nil && !b.PlainStored { // as on a schedule's host
		return false
	}
	progress(ports.StoreProgress{Stage: "open"})
	checked, err := contents.Opens(ctx, repo, b, true, unlockKey)
	return err == nil && checked.Level == contents.LevelRaft
}

func noteKeyHolder(ctx context.Context, repo *repository.Repository, opened state.Backup) {
	if !opened.PlainStored {
		_ = repo.NoteKeyHolder(ctx, opened) // The next backup tries again.
	}
}

func (room *Effects) fetch(ctx context.Context, private *privatedir.Directory, req ports.StoreRequest, progress func(ports.StoreProgress)) (swarmcopy.SwarmDirectoryCopy, error) {
	h, err := room.Reach.Host(req.Run.Node)
	if err != nil {
		return swarmcopy.SwarmDirectoryCopy{}, err
	}
	c, err := swarmcopy.DownloadAndExtract(private, req.Run.Node, req.Status.CopyBytes, progress, func() (io.ReadCloser, error) { return h.OpenCopy(ctx, req.Run.ID) })
	if err != nil || !req.Status.Live {
		return c, err
	}
	return c, settle(ctx, c, req)
}

// settle makes the copy of a running engine like one of a stopped engine, and packs it anew where that
// changed it.
func settle(ctx context.Context, c swarmcopy.SwarmDirectoryCopy, req ports.StoreRequest) error {
	changed, err := raftdir.SettleLive(ctx, filepath.Join(c.ExtractedDir, "swarm"))
	var damaged *raftdir.Error
	if errors.As(err, &damaged) {
		return &ports.UnreadableError{Node: req.Run.Node, Err: err}
	}
	if err != nil || !changed {
		return err
	}
	packed := swarmcopy.StreamAsTar(filepath.Join(c.ExtractedDir, "swarm"))
	file, err := os.OpenFile(c.TarPath, os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return errors.Join(err, packed.Close())
	}
	_, _, err = archive.CopySparse(file, packed)
	return errors.Join(err, packed.Close(), file.Close())
}

// prove verifies the copy, and gives the unlock key that opens it where it is
// sealed. Only an error about the copy itself is an UnreadableError, upon which
// the copy is removed; one about this machine, such as too little memory, says
// nothing about the copy.
func (room *Effects) prove(ctx context.Context, c swarmcopy.SwarmDirectoryCopy, req ports.StoreRequest, progress func(ports.StoreProgress)) (state.RaftReport, []byte, error) {
	progress(ports.StoreProgress{Stage: "prove", Bytes: c.TarBytes, Total: c.TarBytes})
	dir := filepath.Join(c.ExtractedDir, "swarm")
	var key []byte
	nodeKey, err := swarmcopy.ReadNodeTLSKey(dir)
	if err == nil && raftdir.KeySealed(nodeKey) {
		if key, err = room.keyFor(ctx, req, nodeKey); err != nil {
			return state.RaftReport{}, nil, err
		}
	}
	report, err := raftdir.Verify(ctx, dir, raftdir.Options{UnlockKey: key, MinIndex: lastSeen(req.MinIndex), Now: room.Reach.Now()})
	var damaged *raftdir.Error
	switch {
	case errors.As(err, &damaged):
		return state.RaftReport{}, nil, &ports.UnreadableError{Node: req.Run.Node, Err: err}
	case err != nil:
		return state.RaftReport{}, nil, fmt.Errorf("%s: verifying the copy: %w", req.Run.Node, err)
	}
	if err := fits(report, req); err != nil {
		return state.RaftReport{}, nil, &ports.UnreadableError{Node: req.Run.Node, Err: err}
	}
	return report, key, nil
}

// lastSeen is the least index that the entry can have which wrote the highest version seen: an object's
// version is the index before its entry. 0 where nothing was seen.
func lastSeen(version uint64) uint64 {
	if version == 0 {
		return 0
	}
	return version + 1
}

// keyFor gives the unlock key that opens the copy's node key: one that was
// rotated after the copy was made does not. Where the living managers tell their key, and it
// is another or none, the copy is of no use: a new one opens, and nobody has to look for the
// key of that time.
func (room *Effects) keyFor(ctx context.Context, req ports.StoreRequest, nodeKey []byte) ([]byte, error) {
	candidates, asked := room.Keys.LaterKeys(ctx, req.Run)
	for _, key := range candidates {
		if raftdir.KeyOpens(nodeKey, key) == nil {
			return key, nil
		}
	}
	if asked == nil {
		return nil, &ports.UnreadableError{Node: req.Run.Node,
			Err: errors.New("the unlock key was rotated after the copy was made, and the earlier key is not available")}
	}
	if len(candidates) == 0 {
		return nil, keyring.NoUnlockKey(req.Run.Node, asked)
	}
	return nil, diag.Diagnostic{Severity: diag.Error, Code: diag.NoUnlockKey, Node: req.Run.Node,
		Summary: "The unlock key does not open the copy",
		Detail:  fmt.Sprintf("The copy was made with another key, and no manager returned the current one (%v).", asked),
		Remedy: "set cluster.unlock_key to the key that was valid when the copy was made, " +
			"or make the managers reachable, then run requeen apply again"}
}

// fits tells whether what was read is what was to be copied.
func fits(r state.RaftReport, req ports.StoreRequest) error {
	if r.ClusterID != req.Run.SwarmID {
		return fmt.Errorf("it belongs to swarm %s, not to %s", r.ClusterID, req.Run.SwarmID)
	}
	if req.Run.NodeID != "" && r.NodeID != req.Run.NodeID {
		return fmt.Errorf("it belongs to node %s, not to %s", r.NodeID, req.Run.NodeID)
	}
	return nil
}

func (room *Effects) manifest(req ports.StoreRequest, report state.RaftReport, key []byte) state.Backup {
	b := state.Backup{
		ID: req.Run.ID, FormatVersion: 1, ToolVersion: req.ToolVersion, Kind: state.KindRegular,
		Cluster: req.Run.Cluster, Backup: req.Run.Backup, SwarmID: report.ClusterID, Epoch: report.Epoch, ParentEpoch: report.ParentEpoch,
		Node: req.Run.Node, NodeID: report.NodeID, Address: req.Address, EngineVersion: req.EngineVersion,
		Consistency: state.CopyStopped, DataRoots: req.DataRoots, ScheduledOn: room.Reach.ScheduleNodeName, TakenAt: req.TakenAt(),
		Raft: report, Autolocked: len(key) > 0, Verified: "raft", VerifiedAt: room.Reach.Now().UTC(),
	}
	if len(key) > 0 {
		b.KeySHA256 = raftdir.Fingerprint(key)
	}
	if req.Status.Live {
		b.Consistency = state.CopyLive
	}
	options := room.Reach.Repositories[req.Run.Repository]
	b.Recipients, b.PlainStored = options.Recipients, options.Plaintext
	return b
}

// Put stores a copy of a swarm directory as a backup without application data.
func (room *Effects) Put(
	ctx context.Context, repo *repository.Repository, c swarmcopy.SwarmDirectoryCopy, manifest state.Backup, key []byte,
	progress func(ports.StoreProgress),
) (state.Backup, error) {
	writer, err := repo.Create(ctx, manifest.ID)
	if err != nil {
		return state.Backup{}, err
	}
	if err = room.putObjects(ctx, writer, c, &manifest, key, nil, progress); err == nil {
		err = writer.Commit(ctx, manifest)
	}
	if err != nil {
		return state.Backup{}, abort(ctx, writer, err)
	}
	return manifest, nil
}

// putObjects uploads a backup's own archives together, and adds them and the data to its manifest.
func (room *Effects) putObjects(
	ctx context.Context, writer *repository.Writer, c swarmcopy.SwarmDirectoryCopy, manifest *state.Backup, key []byte,
	data []ports.StoredData, progress func(ports.StoreProgress),
) error {
	manifest.Stored = nil
	swarm, config, sources, containers, escrow := *manifest, *manifest, *manifest, *manifest, *manifest
	failures := parallel.Do(
		func() error { return putSwarm(ctx, writer, &swarm, c, progress) },
		func() error {
			return reach.PutFilesAsArchive(ctx, writer, &config, "config.tar", room.configFiles(key)...)
		},
		func() error { return room.putData(ctx, writer, &sources, data) },
		func() error { return room.storeContainerDefinitions(ctx, writer, &containers) },
		func() error { return room.putKey(ctx, writer, &escrow, key) },
	)
	manifest.Stored = slices.Concat(ahead(data), swarm.Stored, config.Stored, sources.Stored, containers.Stored, escrow.Stored)
	manifest.Data, manifest.Containers, manifest.UploadedAt = sources.Data, containers.Containers, room.Reach.Now().UTC()
	return cmp.Or(failures...)
}

func putSwarm(
	ctx context.Context, writer *repository.Writer, manifest *state.Backup, c swarmcopy.SwarmDirectoryCopy,
	progress func(ports.StoreProgress),
) error {
	file, err := os.Open(c.TarPath)
	if err != nil {
		return err
	}
	defer file.Close()
	stored, err := writer.Put(ctx, "swarm.tar", file, func(n int64) {
		progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: n, Total: c.TarBytes})
	})
	manifest.Stored = append(manifest.Stored, stored)
	return err
}

// configFiles are the configuration's files as a backup keeps them; key is the unlock key of its
// swarm, nil where that has none.
func (room *Effects) configFiles(key []byte) []archive.File {
	var files []archive.File
	for _, f := range room.Reach.ConfigFiles {
		data := f.Bytes
		if len(key) > 0 && room.Reach.UnlockKeyPlaceholder != "" {
			data = bytes.ReplaceAll(data, []byte(room.Reach.UnlockKeyPlaceholder), bytes.TrimSpace(key))
		}
		files = append(files, archive.File{Name: configName(f.Name), Data: data, Mode: 0o600})
	}
	return files
}

// configName is a configuration file's name in the archive. A variable file from
// outside of the configuration's directory stands below outside/, since no name
// in an archive may lead out of it.
func configName(name string) string {
	rest, below := name, ""
	for strings.HasPrefix(rest, "../") {
		rest, below = rest[len("../"):], below+"outside/"
	}
	return "config/" + below + rest
}
