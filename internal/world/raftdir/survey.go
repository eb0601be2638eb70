package raftdir

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strconv"

	"github.com/moby/swarmkit/v2/api"

	"github.com/requeen/requeen/internal/state"
)

// SurveyOptions says with what a copy is surveyed.
type SurveyOptions struct {
	// UnlockKey is the key that was valid when the copy was made
	// ("SWMKEY-1-…"); nil when there is none or it is not known.
	UnlockKey []byte
}

// Survey reads how far the raft log in dir, a private copy of a manager's swarm
// directory, goes. dir is only read. It is lenient where Verify is strict, since
// it ranks what is left after a disaster: a torn end is what an engine forgets
// (the report says Torn), and a live copy (snapshots first, then the log) will
// do. What it accepts may not be restorable; Prepare proves that.
//
// A node key that is sealed and does not open with the unlock key is no error.
// The report then holds what stands in clear: Term, Index, Commit,
// SnapshotIndex, VotedTerm, RaftID, some of EverSeen, and what certificate and
// root CA tell; Autolock is true, and Members is empty. Otherwise it is filled
// as Verify does, with all of EverSeen; a log that does not reach its cluster
// object leaves ClusterCreated, Epoch and what else that object tells empty.
//
// Of a damaged log, on which no engine starts, the part before the damage is read, and the
// report has a Damage.
//
// Where certificate or root CA are lost, the log tells what stood in them: but when the
// certificate expires, and without its key the cluster's ID and the root CA.
//
// On an error, *Error with one of this package's classes or the context's, the
// report is filled as far as the reading got, the log first.
func Survey(ctx context.Context, dir string, opts SurveyOptions) (state.RaftReport, error) {
	var r state.RaftReport
	ctx = quiet(ctx)
	h, err := readSurvivor(ctx, dir)
	if damagedLog(err) {
		if part, damage, perr := readUpToDamage(ctx, dir, err); perr == nil {
			h, err, r.Damage = part, nil, damage
		}
	}
	if h != nil {
		describeLog(h, &r)
	}
	if err != nil {
		return r, err
	}
	if err := surveyCertificates(dir, &r); errors.Is(err, ErrUnreadable) {
		return r, err
	}
	key, err := readKey(dir, opts.UnlockKey)
	if errors.Is(err, ErrLocked) || errors.Is(err, ErrWrongUnlockKey) {
		r.Autolock = true
		return r, nil
	}
	if err != nil {
		return r, err
	}
	if err := h.unseal(ctx, key.decrypter()); err != nil {
		return r, err
	}
	return r, surveySwarm(ctx, &h.history, &r)
}

// describeLog reports what a log tells without its key. Only a manager has one.
func describeLog(h *survivor, r *state.RaftReport) {
	r.Term, r.Index = h.last()
	r.Commit, r.SnapshotIndex = h.state.Commit, h.snapshotIndex()
	r.VotedTerm, r.Torn = max(h.state.Term, r.Term), h.torn
	var self api.RaftMember
	if self.Unmarshal(h.metadata) == nil && self.RaftID != 0 {
		r.RaftID, r.NodeID, r.Role = strconv.FormatUint(self.RaftID, 16), self.NodeID, roleManager
	}
	r.EverSeen = hexIDs(seenInClear(&h.history).sorted())
}

// surveyCertificates reports what certificate and root CA tell, as far as they can be
// read, without checking that they fit.
func surveyCertificates(dir string, r *state.RaftReport) error {
	cert, certErr := readFile(dir, fileNodeCert, whyNodeCert)
	if certErr == nil {
		if clusterID, role, nodeID, expiry, err := InspectCertificate(cert); err == nil {
			r.ClusterID, r.Role, r.NodeID, r.CertExpiry = clusterID, role, nodeID, expiry
		}
	}
	rootPEM, rootErr := readFile(dir, fileRootCA, whyRootCA)
	if rootErr == nil {
		r.RootCASHA256 = rootDigest(rootPEM)
	}
	return errors.Join(certErr, rootErr)
}

// rootDigest is the digest of a root CA, "" where that can't be parsed.
func rootDigest(rootPEM []byte) string {
	roots, err := certificatesDER(rootPEM)
	if err != nil {
		return ""
	}
	sum := sha256.Sum256(roots[0])
	return hex.EncodeToString(sum[:])
}

func surveySwarm(ctx context.Context, h *history, r *state.RaftReport) error {
	seen, err := everSeen(h)
	if err != nil {
		return err
	}
	r.EverSeen = hexIDs(seen.sorted())
	s, err := rebuild(ctx, h)
	if err != nil {
		return err
	}
	defer s.close()
	c, err := describeSwarm(s, r)
	if errors.Is(err, ErrWrongCluster) { // it joined, and was lost before it had caught up
		return nil
	}
	if err != nil {
		return err
	}
	if s.autolockInTail != nil { // which a recovery keeps
		r.Autolock, r.Unlocks = *s.autolockInTail, !*s.autolockInTail
	}
	if r.ClusterID == "" {
		r.ClusterID = c.ID
	}
	if r.RootCASHA256 == "" {
		r.RootCASHA256 = rootDigest(c.RootCA.CACert)
	}
	return nil
}
