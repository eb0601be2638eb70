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

// Etcd is known by its files, and is asked by its own client.
const Etcd = "etcd"

// The roles of a member.
const (
	Primary   = "primary"   // it takes the writes
	Secondary = "secondary" // it follows another member
	Peer      = "peer"      // the members elect their leader, or each takes writes
)

// Standing is a member's answer about its place in its store.
type Standing struct {
	Role string
	// Group is the same for the members of one store. It is "" where the answer does not show it.
	Group string
	// Shard is the same for the members that hold the same part of the data. It is "" where each member holds all.
	Shard string
	// IsAlone reports that the server is not set up to have peers.
	IsAlone bool
	// Position grows with each write of the store. It is 0 where the answer has none.
	Position int64
	// Fault says in a clause why the member does not serve, "" if it does.
	Fault string
	// IsFinal reports that the member has been waited for already, so that its Fault stands.
	IsFinal bool
}

// MemberCommand asks a server whose kind has HasMembers for its Standing. PostgreSQL has StandbyCommand for that.
func (k Kind) MemberCommand() []string { return k.command("member") }

// MemberCommand asks a server for its Standing.
func (l *Login) MemberCommand() []string { return l.kind.command("member", l.args...) }

// ParseStanding reads the output of a MemberCommand: "alone", or "member ROLE GROUP[/SHARD] POSITION [FAULT]" with - for no group.
func ParseStanding(output string) (Standing, error) {
	for line := range strings.Lines(output) {
		switch fields := strings.Fields(line); {
		case len(fields) == 1 && fields[0] == "alone":
			return Standing{Role: Primary, IsAlone: true}, nil
		case len(fields) >= 4 && fields[0] == "member":
			position, _ := strconv.ParseInt(fields[3], 10, 64) // 0 for anything else
			group, shard, _ := strings.Cut(strings.TrimPrefix(fields[2], "-"), "/")
			return Standing{Role: fields[1], Group: groupMark(group), Shard: groupMark(shard), Position: position,
				Fault: strings.Join(fields[4:], " ")}, nil
		}
	}
	return Standing{}, errors.New("its client has given no answer")
}

// groupMark returns a digest of a store's identifier, since a manifest is not encrypted.
func groupMark(identifier string) string {
	if identifier == "" {
		return ""
	}
	sum := sha256.Sum256([]byte("requeen\x00" + identifier))
	return hex.EncodeToString(sum[:6])
}

// EtcdCommand reads a key through the leader, so only a member that serves answers. etcd's images have no shell. The
// container's variables may name another address, and certificates.
func EtcdCommand() (args, env []string) {
	return []string{"etcdctl", "get", "requeen", "--keys-only", "--write-out=json"}, []string{"ETCDCTL_API=3"}
}

// IsEtcdLoginRefused reports whether an EtcdCommand has failed only for lack of a login. That member serves, because etcd
// checks the login after a quorum has confirmed the read.
func IsEtcdLoginRefused(stderr string) bool {
	return strings.Contains(stderr, "etcdserver: user name is empty") || strings.Contains(stderr, "etcdserver: permission denied")
}

// ParseEtcdStanding reads the output of an EtcdCommand.
func ParseEtcdStanding(output string) (Standing, error) {
	var answer struct {
		Header struct {
			ClusterID uint64 `json:"cluster_id"`
			Revision  int64  `json:"revision"`
		} `json:"header"`
	}
	if err := json.Unmarshal([]byte(output), &answer); err != nil || answer.Header.ClusterID == 0 {
		return Standing{}, fmt.Errorf("etcdctl has given no answer: %w", cmp.Or(err, errors.New("it names no cluster")))
	}
	return Standing{Role: Peer, Group: groupMark(strconv.FormatUint(answer.Header.ClusterID, 16)), Position: answer.Header.Revision}, nil
}

// JoinsEmpty reports whether the usual way to replace a member of a kind of store is to add an empty one.
func JoinsEmpty(kind string) bool { return kind == Etcd || kind == MongoDB || kind == galera }

// FollowsAnyPrimary reports whether the secondaries of a kind of store drop their data for those of an older primary.
func FollowsAnyPrimary(kind string) bool { return kind == Redis || kind == Valkey }

// IsRefilled reports whether a restore fills the secondaries of a kind of store from their primary. Their own copies need
// not be of its moment then.
func IsRefilled(kind string) bool { return kind == PostgreSQL }

// NeedsItsPrimary reports whether a kind of store brings no means to replace a lost primary.
func NeedsItsPrimary(kind string) bool { return kind == PostgreSQL || FollowsBlindly(kind) }

// FollowsBlindly reports whether the secondaries of a kind of store may go on with an older primary, and keep their own newer rows.
func FollowsBlindly(kind string) bool { return kind == MySQL || kind == MariaDB }
