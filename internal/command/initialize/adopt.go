package initialize

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Input is what a configuration is made from.
type Input struct {
	// Name is the cluster's, and its directory's in every repository.
	Name string
	// From reaches the node FromID. The others are reached as its user, with
	// its become and on its port, at their addresses.
	From   schema.Connection
	FromID string
	Swarm  state.Swarm
	// Hosts are what was seen of the nodes, by the swarm's node ID. A node that
	// is not among them was not looked at.
	Hosts map[string]state.Host
	// usesDefaultPort holds the IDs of the nodes that answer on ssh's default port instead of that of From.
	usesDefaultPort []string

	// ForRecovery: no swarm answers on the node FromID. There is a repository only if one is named.
	ForRecovery bool
	// FromDisks: none answers on another node either, and Hosts take the place of Swarm.
	FromDisks bool

	Repository string   // the URL of the repository; "" = DefaultRepository
	Recipients []string // may be empty: then they are left to fill in
	Identity   string   // absolute; may be empty
	IsUnused   bool     // the repository is known to have no backups under this name

	// Schedule may be nil. Without a node it runs on the node FromID.
	Schedule                   *schema.Schedule
	HasNotifyURL, HasHeartbeat bool

	Restic state.Restic // of the machine where requeen runs
}

// Add takes in an observation of further nodes. ids are their node IDs by their names.
func (in *Input) Add(observed *state.State, ids map[string]string) {
	from := in.Hosts[in.FromID]
	if s := observed.Swarm; in.FromDisks && s != nil && s.ID == SwarmID(&from) {
		in.Swarm, in.FromDisks = *s, false
	}
	for _, h := range observed.Hosts {
		id, is := ids[h.Name], NodeID(&h)
		isOtherNode := h.Looked == state.Present && is != "" && is != id
		if isOtherNode && (!in.FromDisks || SwarmID(&h) == SwarmID(&from)) {
			if _, isObserved := in.Hosts[is]; in.FromDisks && !isObserved {
				in.Hosts[is] = h
			}
			h = state.Host{Name: h.Name, Looked: state.Absent, Problem: &state.Problem{
				Text: fmt.Sprintf("%s is another node of the swarm (%s)", h.Target, is)}}
		}
		in.Hosts[id] = h
	}
}

// DefaultRepository is where backups go if nobody says otherwise: a place on
// the operator's machine, to be thought about.
const DefaultRepository = "file:///var/backups/requeen"

// The names of the blocks that are made beside the nodes.
const (
	repositoryName = "backups"
	backupName     = "state"
	backupMaxAge   = 24 * time.Hour
)

// Adopted is a configuration that was made, with what to say above its blocks
// ("node m1", "repository backups") and about it.
type Adopted struct {
	Config      *schema.Config
	Comments    map[string]string
	Diagnostics diag.Diagnostics
	IDs         map[string]string // the swarm's node IDs by the nodes' names
	// ResticLack is why the backup is not incremental.
	ResticLack state.ResticLack
}

// Config makes the configuration. Its diagnostics are warnings about what could
// not be found out, and errors where a node can't be declared at all.
func Config(in Input) Adopted {
	m := &maker{in: in, out: Adopted{Config: &schema.Config{}, Comments: map[string]string{}, IDs: map[string]string{}}}
	if in.FromDisks {
		m.in.Swarm = m.swarmFromDisks()
		m.declareClusterFromDisks()
	} else {
		m.cluster()
	}
	m.nodes()
	if in.Repository != "" || !in.ForRecovery {
		m.repository()
	}
	m.recovery()
	return m.out
}

type maker struct {
	in  Input
	out Adopted
}

func (m *maker) comment(block, text string) {
	if old := m.out.Comments[block]; old != "" {
		text = old + "\n" + text
	}
	m.out.Comments[block] = text
}

func (m *maker) warn(summary, detail, remedy string) {
	m.out.Diagnostics = append(m.out.Diagnostics, diag.Diagnostic{Severity: diag.Warning, Summary: summary, Detail: detail, Remedy: remedy})
}

func (m *maker) fail(node, summary, detail, remedy string) {
	m.out.Diagnostics = append(m.out.Diagnostics, diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: detail, Remedy: remedy, Node: node})
}

// What engines do of themselves when a swarm is made; it is left out.
const (
	defaultListen   = "0.0.0.0:2377"
	defaultDataPort = 4789
	defaultMask     = 24
)

var defaultPool = []string{"10.0.0.0/8"}

func (m *maker) cluster() {
	s := m.in.Swarm
	autolock := s.Autolock
	c := schema.Cluster{Name: m.in.Name, ID: s.ID, Autolock: &autolock}
	if autolock {
		m.comment("cluster "+m.in.Name,
			"The swarm is auto-locked. Its unlock key is needed only when no running manager can\n"+
				"provide it. In that case set unlock_key = env(\"UNLOCK_KEY\"); never write the key here.")
	}
	if have := s.Settings; have != nil {
		v := *have
		c.Settings = schema.Settings{TaskHistoryLimit: &v.TaskHistoryLimit, CertExpiry: &v.CertExpiry, SnapshotInterval: &v.SnapshotInterval,
			LogEntriesForSlowFollowers: &v.LogEntriesForSlowFollowers, HeartbeatTick: &v.HeartbeatTick, ElectionTick: &v.ElectionTick,
			DispatcherHeartbeat: &v.DispatcherHeartbeat}
		if v.DataPathPort != defaultDataPort {
			c.DataPathPort = v.DataPathPort
		}
		if len(v.DefaultAddrPool) > 0 && !slices.Equal(v.DefaultAddrPool, defaultPool) {
			c.DefaultAddrPool = slices.Clone(v.DefaultAddrPool)
		}
		if v.DefaultAddrPoolMaskLength != defaultMask {
			c.DefaultAddrPoolMaskLength = v.DefaultAddrPoolMaskLength
		}
	}
	c.ListenAddr, c.DataPathAddr = m.listens(), m.dataPath()
	m.out.Config.Cluster = c
}

// listens returns the address that every manager listens on, or "" if they differ or use the default. It also returns ""
// for a manager's own address, which no other host could listen on.
func (m *maker) listens() string {
	var seen []string
	for _, h := range m.in.Hosts {
		if d := h.SwarmDir; d.Role == schema.RoleManager && d.ListenAddr+d.AdvertiseAddr != "" {
			seen = lists.AppendIfAbsent(seen, cmp.Or(d.ListenAddr, defaultListen))
		}
	}
	if len(seen) != 1 || seen[0] == defaultListen || state.IsAddressOfOneHost(seen[0]) {
		return ""
	}
	return seen[0]
}

// dataPath returns the interface that all nodes use for overlay traffic alone, or "".
func (m *maker) dataPath() (name string) {
	for _, h := range m.in.Hosts {
		if h.SwarmDir.Presence != state.Present {
			continue
		}
		at := slices.IndexFunc(h.Addresses, func(a state.InterfaceAddress) bool { return a.Address() == h.SwarmDir.DataPathAddr })
		if at < 0 || h.SwarmDir.DataPathAddr == h.Engine.NodeAddr || name != "" && name != h.Addresses[at].Interface {
			return ""
		}
		name = h.Addresses[at].Interface
	}
	return name
}

func (m *maker) repository() {
	r := schema.Repository{Name: repositoryName, URL: m.in.Repository, Recipients: m.in.Recipients, Identity: m.in.Identity}
	if r.URL == "" {
		r.URL = DefaultRepository
		m.comment("repository "+repositoryName, "Fill in where backups are kept: not on one of the swarm's own nodes.")
		m.warnIfDefaultRepositoryIsOnNode()
	}
	if len(r.Recipients) == 0 {
		m.comment("repository "+repositoryName, "Fill in recipients = [\"age1…\"]: requeen keygen -out requeen-identity.txt prints one.\n"+
			"Keep that file off the swarm: without it no backup can be decrypted.")
	}
	m.out.Config.Repositories = []schema.Repository{r}
	m.out.Config.Backups = []schema.Backup{{Name: backupName, Repository: repositoryName, MaxAge: backupMaxAge,
		From: schema.FromFollower, Consistency: schema.ConsistencyLive,
		Applications: &schema.Applications{Images: schema.ImagesAll, Timeout: schema.DefaultDataTimeout,
			PauseMax: schema.DefaultPauseMax}}}
	m.comment("backup "+backupName, "applications {} backs up the volumes, bind mounts and images that services and\n"+
		"containers use, as found at each run. To leave some out: exclude = [\"volume.NAME\"]")
	m.enableIncrementalIfResticRuns(&m.out.Config.Backups[0])
	m.configureUnattendedRuns(&m.out.Config.Backups[0])
}

// warnIfDefaultRepositoryIsOnNode warns that backups in DefaultRepository would be lost with the node that runs requeen.
func (m *maker) warnIfDefaultRepositoryIsOnNode() {
	if !m.in.From.Local {
		return
	}
	m.out.Diagnostics = append(m.out.Diagnostics, diag.Diagnostic{
		Severity: diag.Warning, Code: diag.BackupsOnDataHost, Summary: "The backups would be lost with this host",
		Detail: "Without -repository, they go to " + DefaultRepository + ". Applications with data on this host stay at risk.",
		Remedy: "Before the first apply, set the repository's url to another machine or a bucket, such as " +
			"sftp://backup@nas/swarm or s3://BUCKET/swarm.",
	})
}

// recovery allows every kind of recovery, so that none begins with an edit.
func (m *maker) recovery() {
	m.out.Config.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster, schema.AllowRestore, schema.AllowStart, schema.AllowUnlock}}
	m.comment("recovery", "What a plan may propose when the swarm is down. It picks the least disruptive that works:\n"+
		"  start              start Docker on the managers\n"+
		"  unlock             give them the unlock key\n"+
		"  force_new_cluster  make a new cluster from a surviving manager; needs approval\n"+
		"  restore            make a new cluster from a backup; needs approval")
}

// usable returns an address that a node can advertise, "" if it is none.
func usable(address string, allowLoopback bool) string {
	ip := net.ParseIP(state.HostOf(address))
	isOfOneHost := ip != nil && !ip.IsUnspecified() && !ip.IsMulticast()
	if !isOfOneHost || ip.IsLoopback() && !allowLoopback {
		return ""
	}
	return ip.String()
}

func describe(n state.SwarmNode) string {
	return fmt.Sprintf("%s %s (%s)", n.Role, strings.TrimSpace(n.Hostname), n.ID)
}
