package contents

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/tarball"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/swarmcopy"
	"github.com/requeen/requeen/internal/world/raftdir"
)

// Foreign is a swarm directory that requeen has not copied itself, in private storage.
type Foreign struct {
	Found tarball.Found
	// Keys are the unlock keys that are at hand; none is needed where the swarm was not auto-locked.
	Keys [][]byte
	// TakenAt is when it was copied, where somebody says so.
	TakenAt time.Time
	Now     time.Time
}

// Proved is what such a directory proved to be.
type Proved struct {
	Manifest state.Backup
	Hostname string
	// Torn tells that a write at the log's end was cut in its middle, and is left out.
	Torn bool
	key  []byte
	dir  string
}

// Prove reads a foreign swarm directory as that of any backup, and makes its manifest.
// What is not proved is an error: it could not be restored.
func (f Foreign) Prove(ctx context.Context) (Proved, error) {
	p := Proved{dir: f.Found.Dir}
	nodeKey, err := swarmcopy.ReadNodeTLSKey(p.dir)
	if err == nil && raftdir.KeySealed(nodeKey) {
		if p.key, err = opening(nodeKey, f.Keys); err != nil {
			return p, err
		}
	}
	report, err := f.verify(ctx, &p)
	if err != nil {
		return p, err
	}
	origin, err := raftdir.TellOrigin(ctx, p.dir, p.key)
	if err != nil {
		return p, err
	}
	p.Hostname = origin.Hostname
	p.Manifest = state.Backup{Kind: state.KindImported, SwarmID: report.ClusterID, Epoch: report.Epoch, ParentEpoch: report.ParentEpoch,
		Node: origin.Hostname, NodeID: report.NodeID, Address: advertised(report), EngineVersion: origin.EngineVersion,
		Consistency: state.CopyStopped, Raft: report, Autolocked: len(p.key) > 0, Verified: LevelRaft, VerifiedAt: f.Now.UTC()}
	if f.Found.Live || p.Torn {
		p.Manifest.Consistency = state.CopyLive
	}
	if len(p.key) > 0 {
		p.Manifest.KeySHA256 = raftdir.Fingerprint(p.key)
	}
	if p.Manifest.TakenAt = f.TakenAt.UTC(); f.TakenAt.IsZero() {
		p.Manifest.TakenAt, err = takenAt(origin.Newest, f.Found.Written, f.Now)
	}
	return p, err
}

// verify is raftdir's, also of what an engine was writing while it was copied.
func (f Foreign) verify(ctx context.Context, p *Proved) (state.RaftReport, error) {
	options := raftdir.Options{UnlockKey: p.key, Now: f.Now}
	report, err := raftdir.Verify(ctx, p.dir, options)
	if err != nil {
		seen, surveyed := raftdir.Survey(ctx, p.dir, raftdir.SurveyOptions{UnlockKey: p.key})
		if surveyed != nil || !seen.Torn || seen.Damage != nil {
			if report.Role == state.RoleWorker {
				return report, diag.Diagnostic{Severity: diag.Error, Code: diag.BackupUnfit,
					Summary: "The backup was taken from a worker",
					Detail: "Its node certificate has the worker role. Only managers hold the swarm's services, " +
						"secrets and configs. Nothing was stored.",
					Remedy: "import the backup of a manager"}
			}
			return report, notWhole(err, seen)
		}
		p.Torn = true
	}
	changed, settled := raftdir.SettleLive(ctx, p.dir)
	if settled != nil || !changed {
		return report, errors.Join(err, settled)
	}
	if report, err = raftdir.Verify(ctx, p.dir, options); err != nil {
		return report, notWhole(err, state.RaftReport{})
	}
	return report, nil
}

// opening gives the key that opens a sealed node key.
func opening(nodeKey []byte, keys [][]byte) ([]byte, error) {
	refused := raftdir.KeyOpens(nodeKey, nil)
	for _, key := range keys {
		err := raftdir.KeyOpens(nodeKey, key)
		if err == nil {
			return bytes.TrimSpace(key), nil
		}
		refused = err
	}
	d := diag.Diagnostic{Severity: diag.Error, Code: diag.NoUnlockKey, Summary: "The swarm was auto-locked, and its unlock key is needed",
		Detail: "The backup can only be decrypted with the key that was valid when it was made. Nothing was stored.",
		Remedy: "write the key into a file (it begins with SWMKEY-1-), and add -unlock-key FILE"}
	switch {
	case len(keys) == 0:
	case errors.Is(refused, raftdir.ErrWrongUnlockKey):
		d.Summary = "The unlock key does not open the backup"
		d.Detail = "It needs the key that was valid when the backup was made: " + refused.Error() + ". Nothing was stored."
		d.Remedy = "look for an older key in your password store, and pass its file to -unlock-key"
	default:
		return nil, notWhole(refused, state.RaftReport{})
	}
	return nil, d
}

// notWhole says what is wrong with a copy, and how what is left of it can be brought back.
func notWhole(err error, seen state.RaftReport) error {
	var wrong *raftdir.Error
	if !errors.As(err, &wrong) {
		return err
	}
	d := diag.Diagnostic{Severity: diag.Error, Code: diag.BackupDamaged, Summary: "The backup can't be restored", Detail: wrong.Error() + ". Nothing was stored.",
		Remedy: "import another backup, or one from another manager"}
	if len(seen.Members) > 0 {
		d.Detail = fmt.Sprintf("%s. Its Raft log is readable up to index %d, and holds %s. Nothing was stored.",
			wrong.Error(), seen.Index, seen.Objects.Held())
		d.Remedy += ". If there is none, replace /var/lib/docker/swarm with this directory on a manager whose engine " +
			"is stopped, and requeen plan shows what can be recovered"
	}
	return d
}

// advertised is the address of the copy's own manager, without a port.
func advertised(r state.RaftReport) string {
	for _, m := range r.Members {
		if m.RaftID == r.RaftID {
			if host, _, err := net.SplitHostPort(m.Addr); err == nil {
				return host
			}
			return m.Addr
		}
	}
	return ""
}

// takenAt is when a copy was made. The files' times tell it, unless they were given anew since, as
// by a copy of the copy: a swarm that lives has written not long before. A time that is too early does
// no harm, and one that is too late would have an old state taken for the latest.
func takenAt(newest, written, now time.Time) (time.Time, error) {
	at := newest
	if written.After(newest) && (newest.IsZero() || written.Before(newest.Add(raftdir.RestEver+clocksApart))) {
		at = written
	}
	if at.IsZero() || at.After(now.Add(clocksApart)) {
		return at, diag.Diagnostic{Severity: diag.Error, Summary: "The time of the backup can't be determined",
			Detail: fmt.Sprintf("Its contents were last changed at %s, by its manager's clock. Nothing was stored.",
				at.UTC().Format(time.RFC3339)),
			Remedy: "specify the time: -taken-at=2026-03-01T03:10:00Z"}
	}
	return at.UTC().Truncate(time.Second), nil
}

// clocksApart is how far the clocks of a swarm's hosts may differ.
const clocksApart = 5 * time.Minute

// Identity is the same for the same state of the same manager, whatever archive it came in.
func (p Proved) Identity() [sha256.Size]byte {
	r := p.Manifest.Raft
	return sha256.Sum256(fmt.Appendf(nil, "%s %s %s %d %d %s", r.ClusterID, r.NodeID, r.RaftID, r.Term, r.Index, p.Manifest.KeySHA256))
}

// Same finds a backup that holds the same state of the same manager, and could be restored.
func (p Proved) Same(list []state.Backup) *state.Backup {
	r := p.Manifest.Raft
	return lists.FindPointer(list, func(b *state.Backup) bool {
		o := b.Raft
		return b.Problem == nil && b.Verified != "" && b.KeySHA256 == p.Manifest.KeySHA256 && o.ClusterID == r.ClusterID && o.NodeID == r.NodeID && o.RaftID == r.RaftID && o.Term == r.Term && o.Index == r.Index
	})
}

// Store makes it a backup under the manifest's ID. Where escrow is set, the unlock key goes beside it.
func (p Proved) Store(ctx context.Context, repo *repository.Repository, escrow bool) (_ state.Backup, err error) {
	b := p.Manifest
	if err := repo.RemoveIncomplete(ctx, b.ID); err != nil { // of an import that was cut
		return b, err
	}
	writer, err := repo.Create(ctx, b.ID)
	if err != nil {
		return b, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, writer.Abort(context.WithoutCancel(ctx)))
		}
	}()
	packed := swarmcopy.StreamAsTar(p.dir)
	stored, err := writer.Put(ctx, "swarm.tar", packed, nil)
	if err = errors.Join(err, packed.Close()); err != nil {
		return b, err
	}
	b.Stored = append(b.Stored, stored)
	if escrow && len(p.key) > 0 {
		if err := keyring.StoreKey(ctx, writer, &b, p.key); err != nil {
			return b, err
		}
	}
	return b, writer.Commit(ctx, b)
}

// OpenBack opens what was stored with the repository's identity, and records that it opens.
func (p Proved) OpenBack(ctx context.Context, repo *repository.Repository, b *state.Backup, now time.Time) error {
	checked, err := Opens(ctx, repo, *b, true, p.key)
	if err != nil || checked.Level != LevelRaft {
		return err
	}
	return repo.RecordChecked(ctx, b.ID, LevelRaft, !b.PlainStored, now.UTC())
}
