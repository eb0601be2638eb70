package database

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Etcd is the kind name of etcd. requeen recognises etcd by its files, and queries it with etcdctl.
const Etcd = "etcd"

// These are the roles that a member of a replicated database can have.
const (
	Primary   = "primary"   // A primary accepts the writes.
	Secondary = "secondary" // A secondary replicates another member.
	Peer      = "peer"      // Peers elect their leader, or each of them accepts writes.
)

// Standing is the replication status that one member of a replicated database reports about itself.
type Standing struct {
	Role string // Role is Primary, Secondary or Peer.
	// Group is a digest that all members of one replicated database share. It is "" if the member does not report one.
	Group string
	// Shard is a digest that the members with the same part of the data share. It is "" if every member holds all data.
	Shard string
	// IsAlone reports that the server is not configured for replication.
	IsAlone bool
	// Position is the member's replication position, which grows with each write. It is 0 if the member reports none.
	Position int64
	// Fault is a clause that explains why the member does not serve requests. It is "" for a healthy member.
	Fault string
	// IsFinal reports that the query has already waited for the member to recover, so the caller should not retry.
	IsFinal bool
}

// ReplicationStatusCommand returns the command that prints a server's replication status for ParseReplicationStatus.
// The kind must have SupportsReplication set. For PostgreSQL, use StandbyStatusOrRebuildCommand instead.
func (k Kind) ReplicationStatusCommand() []string { return k.scriptCommand("member") }

// ReplicationStatusCommand returns the command that prints the server's replication status for ParseReplicationStatus.
func (l *ServerCommandBuilder) ReplicationStatusCommand() []string {
	return l.kind.scriptCommand("member", l.args...)
}

// ParseReplicationStatus parses the output of a ReplicationStatusCommand, which is either "alone" or "member ROLE
// GROUP[/SHARD] POSITION [FAULT]". A GROUP of "-" means that there is no group.
func ParseReplicationStatus(output string) (Standing, error) {
	for line := range strings.Lines(output) {
		switch fields := strings.Fields(line); {
		case len(fields) == 1 && fields[0] == "alone":
			return Standing{Role: Primary, IsAlone: true}, nil
		case len(fields) >= 4 && fields[0] == "member":
			position, _ := strconv.ParseInt(fields[3], 10, 64) // A field that is no number yields 0.
			group, shard, _ := strings.Cut(strings.TrimPrefix(fields[2], "-"), "/")
			return Standing{Role: fields[1], Group: identifierDigest(group), Shard: identifierDigest(shard),
				Position: position, Fault: strings.Join(fields[4:], " ")}, nil
		}
	}
	return Standing{}, errors.New("its client returned no answer")
}

// identifierDigest returns a short digest of a replicated database's identifier, or "" for an empty identifier. The
// identifier itself is not stored, because manifests are not encrypted.
func identifierDigest(identifier string) string {
	if identifier == "" {
		return ""
	}
	sum := sha256.Sum256([]byte("requeen\x00" + identifier))
	return hex.EncodeToString(sum[:6])
}

// EtcdStatusCommand returns the command and environment variables that read a key through etcd's leader, which succeeds only
// on a healthy member. The command uses no shell, because etcd's images have none. The container's own variables may
// supply another address and certificates.
func EtcdStatusCommand() (args, env []string) {
	return []string{"etcdctl", "get", "requeen", "--keys-only", "--write-out=json"}, []string{"ETCDCTL_API=3"}
}

// IsEtcdLoginRefused reports whether an EtcdStatusCommand failed only because it was not authenticated. Such a member is
// healthy, because etcd checks the login after a quorum has confirmed the read.
func IsEtcdLoginRefused(stderr string) bool {
	return strings.Contains(stderr, "etcdserver: user name is empty") ||
		strings.Contains(stderr, "etcdserver: permission denied")
}

// ParseEtcdMemberStatus parses the output of an EtcdStatusCommand into the member's replication status.
func ParseEtcdMemberStatus(output string) (Standing, error) {
	var answer struct {
		Header struct {
			ClusterID uint64 `json:"cluster_id"`
			Revision  int64  `json:"revision"`
		} `json:"header"`
	}
	if err := json.Unmarshal([]byte(output), &answer); err != nil || answer.Header.ClusterID == 0 {
		return Standing{}, fmt.Errorf("etcdctl returned no answer: %w", cmp.Or(err, errors.New("it names no cluster")))
	}
	return Standing{
		Role:     Peer,
		Group:    identifierDigest(strconv.FormatUint(answer.Header.ClusterID, 16)),
		Position: answer.Header.Revision,
	}, nil
}

// ReplacementMemberStartsEmpty reports whether a lost member of this kind of replicated database is usually replaced by
// adding an empty member.
func ReplacementMemberStartsEmpty(kind string) bool {
	return kind == Etcd || kind == MongoDB || kind == galera
}

// SecondariesResyncFromOlderPrimary reports whether secondaries of this kind of database discard their data when their
// primary comes back with older data.
func SecondariesResyncFromOlderPrimary(kind string) bool { return kind == Redis || kind == Valkey }

// RestoreRebuildsSecondaries reports whether a restore rebuilds the secondaries of this kind of database from their primary. The
// backups of the secondaries then need not date from the same moment as the primary's.
func RestoreRebuildsSecondaries(kind string) bool { return kind == PostgreSQL }

// LacksAutomaticFailover reports whether this kind of database has no built-in failover to replace a lost primary.
func LacksAutomaticFailover(kind string) bool {
	return kind == PostgreSQL || SecondariesMayDivergeSilently(kind)
}

// SecondariesMayDivergeSilently reports whether secondaries of this kind of database may keep replicating from a primary that was
// restored to an older state, while they retain their own newer rows.
func SecondariesMayDivergeSilently(kind string) bool { return kind == MySQL || kind == MariaDB }
