package simcluster

import (
	"context"
	"encoding/base64"
	"encoding/pem"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/ca"
	"github.com/moby/swarmkit/v2/manager/encryption"
	raftstorage "github.com/moby/swarmkit/v2/manager/state/raft/storage"
	"github.com/moby/swarmkit/v2/manager/state/store"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/raftdir"
)

// nodeState is what a host's swarm directory holds.
type nodeState struct {
	id, clusterID string
	role          api.NodeRole
	certificates  *inode
	isActive      bool // docker-state.json is there, so the engine takes part in the swarm
	peers         []state.Peer
	swarm         *swarm   // of a manager
	log           *raftLog // of a manager, as of the last stop of its engine
}

// raftLog is a manager's log as one snapshot. It becomes files only when requeen asks for them, so that backups and
// recoveries run their real code. Damaged and torn logs are left to the lab.
type raftLog struct {
	api.Snapshot
	self        api.RaftMember
	term, index uint64
}

// logKey encrypts all simulated logs.
var logKey = []byte(strings.Repeat("k", 32))

func (s *swarm) snapshot(self api.RaftMember) *raftLog {
	log := &raftLog{self: self, term: s.term}
	s.Store.View(func(tx store.ReadTx) { log.Store = *mustGet(s.Store.Save(tx)) })
	log.Membership, log.index = *s.raft.Copy(), s.Index()
	return log
}

// currentLog returns the host's raft log, or nil if it has none.
func (m *machine) currentLog() *raftLog {
	if s := m.node.swarm; s != nil && m.isEngineUp && s.member(m.node.id) != nil {
		return s.snapshot(m.node.log.self)
	}
	return m.node.log
}

func (s *swarm) issueCertificates(nodeID string, role api.NodeRole) *inode {
	request, key, err := ca.GenerateNewCSR()
	must(err)
	block, _ := pem.Decode(key)
	sealed := mustGet(encryption.Encrypt(logKey, encryption.NoopCrypter))
	block.Headers = map[string]string{"kek-version": "0", "raft-dek": base64.StdEncoding.EncodeToString(sealed)}
	dir := newDirectory()
	dir.write("swarm-root-ca.crt", string(s.root.Certs))
	dir.write("swarm-node.crt", string(mustGet(s.root.ParseValidateAndSignCSR(request, nodeID, mustGet(ca.ParseRole(role)), s.id))))
	dir.write("swarm-node.key", string(pem.EncodeToMemory(block)))
	return dir
}

// withLogger calls f with swarmkit's logger on an empty directory.
func (c *Cluster) withLogger(f func(*raftstorage.EncryptedRaftLogger)) {
	dir := mustGet(os.MkdirTemp(c.scratch, "raft"))
	f(&raftstorage.EncryptedRaftLogger{StateDir: dir, EncryptionKey: logKey})
	must(os.RemoveAll(dir))
}

// swarmDirectory returns the files of the host's swarm directory.
func (m *machine) swarmDirectory() *inode {
	dir, log := newDirectory(), m.currentLog()
	if m.node.certificates != nil {
		dir.entries["certificates"] = m.node.certificates
	}
	if log == nil {
		return dir
	}
	metadata := raftpb.SnapshotMetadata{Index: log.index - 1, Term: log.term}
	for _, member := range log.Membership.Members {
		metadata.ConfState.Voters = append(metadata.ConfState.Voters, member.RaftID)
	}
	m.cluster.withLogger(func(logger *raftstorage.EncryptedRaftLogger) {
		must(logger.BootstrapNew(mustGet(log.self.Marshal())))
		must(logger.SaveSnapshot(raftpb.Snapshot{Data: mustGet(log.Marshal()), Metadata: metadata}))
		must(logger.SaveEntries(raftpb.HardState{Term: log.term, Commit: log.index}, []raftpb.Entry{{Term: log.term, Index: log.index}}))
		logger.Close(context.Background())
		files := os.DirFS(logger.StateDir)
		for _, name := range mustGet(fs.Glob(files, "*/*")) {
			dir.write("raft/"+name, string(mustGet(fs.ReadFile(files, name))))
		}
	})
	return dir
}

// readPrepared reads a swarm directory that a recovery has prepared: one snapshot, and an empty entry.
func (c *Cluster) readPrepared(dir *inode) nodeState {
	n := nodeState{role: api.NodeRoleManager, certificates: dir.find("certificates"), log: new(raftLog)}
	var err error
	n.clusterID, _, n.id, _, err = raftdir.InspectCertificate([]byte(n.certificates.read("swarm-node.crt")))
	must(err)
	c.withLogger(func(logger *raftstorage.EncryptedRaftLogger) {
		for name, file := range dir.find("raft").files() {
			name = filepath.Join(logger.StateDir, name)
			must(os.MkdirAll(filepath.Dir(name), 0o700))
			must(os.WriteFile(name, []byte(file.content), 0o600))
		}
		snapshot, data, err := logger.BootstrapFromDisk(context.Background())
		must(err)
		logger.Close(context.Background())
		must(n.log.Unmarshal(snapshot.Data))
		must(n.log.self.Unmarshal(data.Metadata))
		n.log.term, n.log.index = data.HardState.Term, data.HardState.Commit
	})
	return n
}
