package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/swarmcopy"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/internal/world/raftdir"
)

// Prepare makes the new swarm directory in private storage and lays it beside the
// old one on the host.
func (room *Effects) Prepare(ctx context.Context, op ports.Operation, progress func(ports.StoreProgress)) (seen string, err error) {
	if _, err := privatedir.Sweep(); err != nil {
		return "", err
	}
	private, source, err := room.survivorRead(op)
	if private == nil && err == nil {
		private, err = privatedir.New(ctx, "recovery")
	}
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, private.Close()) }()
	if source == "" {
		source, err = room.Contents.FetchSwarmDirectory(ctx, private, op, progress)
	}
	if err != nil {
		return "", err
	}
	progress(ports.StoreProgress{Stage: "prove"})
	if op.Backup != "" {
		op = room.everSeen(ctx, private, op)
	}
	done, err := room.rewrite(ctx, source, filepath.Join(private.Dir(), "prepared"), op)
	if err != nil {
		return "", unfit(op, err)
	}
	progress(ports.StoreProgress{Stage: ports.StageStore})
	if err := room.stage(ctx, op, filepath.Join(private.Dir(), "prepared")); err != nil {
		return "", err
	}
	return preparedText(op, done), nil
}

// unfit says of a backup that can't be made a swarm directory, though its bytes are
// those that were stored, that it is of no use; other errors it leaves alone.
func unfit(op ports.Operation, err error) error {
	var wrong *raftdir.Error
	if op.Backup == "" || errors.Is(err, raftdir.ErrPrepared) || !errors.As(err, &wrong) {
		return err
	}
	return contents.DamagedBackupError(op.Backup, wrong.Error())
}

// rewrite makes the prepared directory and remembers what the swarm must hold.
func (room *Effects) rewrite(ctx context.Context, source, out string, op ports.Operation) (raftdir.Prepared, error) {
	nodeKey, err := swarmcopy.ReadNodeTLSKey(source)
	if errors.Is(err, fs.ErrNotExist) {
		return raftdir.Prepared{}, &raftdir.Error{Kind: raftdir.ErrMissing, File: "certificates/swarm-node.key",
			What: "it is missing",
			Why:  "without this key nothing in the raft log can be read"}
	}
	if err != nil {
		return raftdir.Prepared{}, fmt.Errorf("the node key can't be read: %w", err)
	}
	key, err := room.Keys.KeyThatOpens(nodeKey, op)
	if err != nil {
		return raftdir.Prepared{}, err
	}
	restore := op.Withheld.Record
	restore.WithheldAt = room.Reach.Now().UTC().Truncate(time.Second)
	done, err := raftdir.Prepare(ctx, source, out, raftdir.Preparation{
		UnlockKey: key, Address: op.Address, Epoch: op.ID, Lock: room.Locks.Reserved(op.Token), TermAbove: op.TermAbove, Removed: membersEver(op.RaftIDs), KeepTail: true,
		Withheld:       raftdir.Withheld{Volumes: op.Withheld.Volumes, Paths: op.Withheld.Paths, Services: op.Withheld.Services, Tied: op.Withheld.Tied, Untied: op.Withheld.Untied, Restore: restore, Beside: room.besidePaths(ctx, op.Withheld)},
		Servers:        op.Withheld.Servers,
		ReplacedEpochs: op.ReplacedEpochs,
		UpToDamage:     op.UpToDamage && op.Backup == "",
		FreshIdentity:  op.FreshIdentity, Now: room.Reach.Now().Add(op.Host.ClockSkew), RenewIfExpired: true, RenewIfLost: op.Backup == "",
	})
	if err != nil {
		return done, err
	}
	if done.Report.ClusterID != op.SwarmID && op.SwarmID != "" {
		return done, fmt.Errorf("the state that was read belongs to swarm %s, not to %s", done.Report.ClusterID, op.SwarmID)
	}
	inventory, err := raftdir.Inventory(ctx, out, nil)
	if err != nil {
		return done, err
	}
	room.prepared.Set(op.ID, inventory)
	return done, nil
}

// membersEver are the raft IDs among those that were gathered. A manifest that somebody
// changed may name anything, under which nobody ever was a member.
func membersEver(ids []string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		n, err := strconv.ParseUint(id, 16, 64)
		return err != nil || n == 0
	})
}

func preparedText(op ports.Operation, done raftdir.Prepared) string {
	words := []string{op.Routine.Mark(fmt.Sprintf("%s is the sole member, at %s, in term %d", op.Node, op.Address, done.Report.Term))}
	if done.TailKept > 0 {
		words = append(words, op.Routine.Mark(fmt.Sprintf("log entries kept although not yet marked as committed: %d",
			done.TailKept)))
	}
	if done.Torn {
		words = append(words, "an incompletely written record is left out")
	}
	if done.Renewed {
		words = append(words, "the node certificate is renewed")
	}
	if done.NotRenewed != nil {
		words = append(words, "the node certificate has expired and could not be renewed here ("+
			done.NotRenewed.Error()+"): the engine renews it itself")
	}
	if done.RoleRepaired {
		words = append(words, "its unfinished demotion is undone")
	}
	if done.OldAddress != op.Address {
		words = append(words, op.Routine.Mark("its address was "+done.OldAddress))
	}
	if len(done.Withheld) > 0 {
		words = append(words, "the services that stay stopped until their data is restored: "+strings.Join(done.Withheld, ", "))
	}
	if len(done.Jobs) > 0 {
		words = append(words, "the jobs that use the data and run again before it is restored: "+strings.Join(done.Jobs, ", "))
	}
	others := fmt.Sprintf("%d others are", len(done.Removed))
	if len(done.Removed) == 1 {
		others = "1 other is"
	}
	return strings.Join(append(words, op.Routine.Mark(others+" on the list of removed members")), "; ")
}

// stage sends a prepared directory to the host.
func (room *Effects) stage(ctx context.Context, op ports.Operation, dir string) error {
	size, err := swarmcopy.TarSize(dir)
	if err != nil {
		return err
	}
	packed := swarmcopy.StreamAsTar(dir)
	defer func() { _ = packed.CloseWithError(context.Canceled) }()
	return room.Reach.OnHost(op.Node, func(h host.Machine) error { return h.Stage(ctx, reach.Surgery(op), size, packed) })
}

// Save stores what a held host holds as a safety copy: it satisfies no max_age,
// and no prune of regular backups removes it.
func (room *Effects) Save(ctx context.Context, op ports.Operation, progress func(ports.StoreProgress)) (b state.Backup, err error) {
	repo, err := room.Reach.OpenRepositoryWithView(ctx, op.Repository)
	if err != nil {
		return b, err
	}
	defer repo.Close()
	private, err := privatedir.New(ctx, "safety")
	if err != nil {
		return b, err
	}
	kept := false
	defer func() {
		if !kept {
			err = errors.Join(err, private.Close())
		}
	}()
	copied, err := room.Contents.FetchStoppedHostSwarmDirectory(ctx, private, op, progress)
	if err != nil {
		return b, err
	}
	dir := filepath.Join(copied.ExtractedDir, "swarm")
	nodeKey, err := swarmcopy.ReadNodeTLSKey(dir)
	if err != nil {
		return b, err
	}
	key, err := room.Keys.KeyThatOpens(nodeKey, op)
	if err != nil {
		return b, err
	}
	progress(ports.StoreProgress{Stage: "prove", Bytes: copied.TarBytes, Total: copied.TarBytes})
	report, verified, err := room.readSurvivor(ctx, dir, key)
	if err != nil {
		return b, fmt.Errorf("%s: reading its swarm state: %w", op.Node, err)
	}
	b, err = room.Backups.Put(ctx, repo, copied, room.safetyManifest(op, report, key, verified), key, progress)
	kept = err == nil && op.Backup == "" && room.keepSurvivor(op, private, copied)
	return b, err
}

// readSurvivor proves a survivor's directory as that of any backup. One that does
// not verify, as after a SIGKILL, is kept all the same for as far as it can be read:
// it may be all that there is. It is not called verified then.
func (room *Effects) readSurvivor(ctx context.Context, dir string, key []byte) (report state.RaftReport, verified bool, err error) {
	report, err = raftdir.Verify(ctx, dir, raftdir.Options{UnlockKey: key, Now: room.Reach.Now()})
	var damaged *raftdir.Error
	if err == nil || !errors.As(err, &damaged) {
		return report, err == nil, err
	}
	report, err = raftdir.Survey(ctx, dir, raftdir.SurveyOptions{UnlockKey: key})
	return report, false, err
}

func (room *Effects) safetyManifest(op ports.Operation, report state.RaftReport, key []byte, verified bool) state.Backup {
	now := room.Reach.Now().UTC()
	b := state.Backup{ID: safetyID(op.ID, now), FormatVersion: 1, ToolVersion: op.ToolVersion, Kind: state.KindSafety,
		Cluster: op.Cluster, SwarmID: report.ClusterID, Epoch: report.Epoch, ParentEpoch: report.ParentEpoch,
		Node: op.Node, NodeID: report.NodeID, Address: op.Host.Address, EngineVersion: op.Host.Engine.Version,
		Consistency: "stopped", TakenAt: now, Raft: report, Autolocked: len(key) > 0}
	if verified {
		b.Verified, b.VerifiedAt = contents.LevelRaft, now
	}
	if len(key) > 0 {
		b.KeySHA256 = raftdir.Fingerprint(key)
	}
	options := room.Reach.Repositories[op.Repository]
	b.Recipients, b.PlainStored = options.Recipients, options.Plaintext
	return b
}

// safetyID is a backup's ID of now that ends like the recovery's.
func safetyID(recovery string, now time.Time) string {
	return now.Format(state.IDTime) + recovery[strings.LastIndexByte(recovery, '-'):]
}

// besidePaths asks the hosts of directories which others are the same. Of one that can't be
// asked now the text counts: before anything is replaced there its containers are looked at.
func (room *Effects) besidePaths(ctx context.Context, held ports.Withheld) func([]string) map[string][]string {
	return func(dirs []string) map[string][]string {
		all := map[string][]string{}
		paths, hosts := map[string][]string{}, map[string]state.Host{}
		for i, on := range held.On {
			paths[on.Name], hosts[on.Name] = append(paths[on.Name], held.Paths[i]), on
		}
		for _, node := range slices.Sorted(maps.Keys(paths)) {
			h, err := room.Reach.Host(node)
			if err != nil {
				continue
			}
			call, cancel := context.WithTimeout(ctx, reach.SlowEngineCallTimeout)
			byPlace, _ := h.BesideEach(call, hosts[node].MachineID, paths[node], dirs)
			cancel()
			for _, place := range paths[node] {
				for dir, name := range byPlace[place] {
					all[dir] = lists.AppendIfAbsent(all[dir], name)
				}
			}
		}
		return all
	}
}

// everSeen adds to what a restore was planned with the members and the term that the log
// on its target tells now: managers may have joined since the newest backup, and one that
// is away must not be taken for a member when it returns (safety rule 1). This only adds
// caution, so that a log which can't be read holds no restore up.
func (room *Effects) everSeen(ctx context.Context, private *privatedir.Directory, op ports.Operation) ports.Operation {
	if d := op.Host.SwarmDir; !d.HasRaft || d.ClusterID != op.SwarmID || private.EnsureRoom(2*d.Bytes) != nil {
		return op
	}
	var log state.RaftReport
	err := room.Reach.OnHost(op.Node, func(h host.Machine) error {
		stream, err := h.OpenLive(ctx, reach.Surgery(op).SwarmDir)
		if err != nil {
			return err
		}
		dir := filepath.Join(private.Dir(), "target")
		_, err = archive.ExtractTar(stream, dir)
		if err = errors.Join(err, stream.Close()); err != nil {
			return err
		}
		var key []byte
		if nodeKey, err := keyring.NodeKeyOn(ctx, h, op); err == nil {
			key, _ = room.Keys.KeyThatOpens(nodeKey, op)
		}
		log, err = raftdir.Survey(ctx, filepath.Join(dir, "swarm"), raftdir.SurveyOptions{UnlockKey: key})
		return err
	})
	if err != nil {
		return op
	}
	return withSeen(op, log)
}

func withSeen(op ports.Operation, log state.RaftReport) ports.Operation {
	op.TermAbove = max(op.TermAbove, log.Term, log.VotedTerm)
	op.RaftIDs = slices.Concat(op.RaftIDs, log.EverSeen)
	return op
}

// survivor is what a held host holds, in private storage. The safety copy is made of it, and then
// the directory that replaces it: its engine is down in between, so it is read once.
type survivor struct {
	private *privatedir.Directory
	copied  swarmcopy.SwarmDirectoryCopy
}

// keepSurvivor leaves a copy that was stored for survivorRead. Where that never comes, private
// storage ends with the process.
func (room *Effects) keepSurvivor(op ports.Operation, private *privatedir.Directory, copied swarmcopy.SwarmDirectoryCopy) bool {
	if os.Remove(copied.TarPath) != nil { // its room is for what is made of the copy
		return false
	}
	room.survivors.Set(op.ID+" "+op.Node, survivor{private, copied})
	return true
}

// survivorRead gives what keepSurvivor left, once, and the swarm directory there; nil where this
// process has read nothing of the host yet.
func (room *Effects) survivorRead(op ports.Operation) (private *privatedir.Directory, source string, err error) {
	s := room.survivors.LoadAndDelete(op.ID + " " + op.Node)
	if s.private == nil {
		return nil, "", nil
	}
	if err := s.private.EnsureRoom(op.Host.SwarmDir.Bytes + swarmcopy.RaftLoaderExtraDiskBytes); err != nil {
		return nil, "", errors.Join(err, s.private.Close())
	}
	return s.private, filepath.Join(s.copied.ExtractedDir, "swarm"), nil
}
