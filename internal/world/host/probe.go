package host

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// ProbeOptions are what a probe is told; what is empty is found on the host.
type ProbeOptions struct {
	Service    string   // the engine's unit; empty: docker.service, else the snap's
	DataRoot   string   // as the configuration says
	EngineRoot string   // the data root as the engine itself says, which is believed
	Cluster    string   // whose run token and runs are told
	Zones      []string // those of the schedules that belong there
}

// Facts are a host's own account. Of Host everything is set but Name, Address,
// Target, Looked, Engine, and what only the node certificate tells.
type Facts struct {
	Host           state.Host
	DataRoot       string   // under which the swarm directory was looked for, "" where that is not known
	RootTold       bool     // it is the one that the engine's unit and configuration name
	RootGone       bool     // there is no DataRoot, and nothing that would be mounted there
	OtherRoots     []string // in which a swarm's state is: the usual ones, and those of userns-remap below DataRoot
	CertificatePEM []byte   // swarm-node.crt, nil when there is none
	KEKVersion     string   // of the node key, empty when it has none
	StateFile      []byte   // docker-state.json, its first 64 KiB; nil when there is none
	Socket         string   // where its engine's API listens, "" where requeen can't ask it there
	SocketProblem  *state.Problem
	ProbedAt       time.Time // when the probe began, which is the same for each reuse of it

	started  startedBy
	realRoot string // DataRoot without links
}

// Probe looks at the host as root, and changes nothing. With an error that is
// ErrIncomplete (tools are missing) the Facts are what could be seen all the same.
func (h *Host) Probe(ctx context.Context, o ProbeOptions) (Facts, error) {
	if o.Cluster != "" {
		if err := checkName("cluster", o.Cluster); err != nil {
			return Facts{}, err
		}
	}
	if o.Service != "" {
		if err := checkUnits(o.Service, ""); err != nil {
			return Facts{}, err
		}
	}
	if err := h.Connect(ctx); err != nil { // before the clock is read
		return Facts{}, err
	}
	read := h.configReader(ctx)
	if o.EngineRoot != "" {
		f, err := h.look(ctx, o, o.EngineRoot)
		f.Host.Service.LiveRestore = f.started.hasLiveRestore(read)
		return f, err
	}
	f, err := h.look(ctx, o, o.DataRoot)
	if err != nil && !errors.Is(err, ErrIncomplete) {
		return f, err
	}
	if f.started.ofAUser() { // which says nothing where systemd's engine holds a swarm's state: that one is only down
		own := f
		own.started.rootless = ""
		p, err := h.placed(ctx, o, own, read, nil)
		if d := p.Host.SwarmDir; err == nil && d.Presence == state.Present && !d.Bare() {
			f = own
		}
	}
	socket, problem := f.started.socket(read)
	h.cachedEngineSocket.Store(&engineSocket{socket, problem})
	f, err = h.placed(ctx, o, f, read, err)
	f.Socket, f.SocketProblem = socket, problem
	f.Host.Service.LiveRestore = f.started.hasLiveRestore(read)
	return f, err
}

// readConfig gives the text of an engine's configuration file that is not the default one.
type readConfig func(path string) (text string, found bool)

// configReader reads one on the host, once.
func (h *Host) configReader(ctx context.Context) readConfig {
	var text string
	var err error
	var once sync.Once
	return func(name string) (string, bool) {
		once.Do(func() {
			text, err = h.Output(ctx, ssh.Command{Script: `head -c 65537 "$1"`, Args: []string{name}, Root: true})
		})
		return text, err == nil
	}
}

// look is one remote command. Without a root it looks at the default one.
func (h *Host) look(ctx context.Context, o ProbeOptions, root string) (Facts, error) {
	out, err := h.runOrReuseProbe(ctx, h.pool.stateDir(), o.Service, strings.TrimRight(cmp.Or(root, defaultRoot), "/"), o.Cluster, strings.Join(o.Zones, " "))
	if err != nil {
		return Facts{}, err
	}
	f, missing, err := parseProbe(out.text, o.Cluster, out.began, out.ended)
	if err != nil {
		return Facts{}, fmt.Errorf("%s: %w", h.Target().Name, err)
	}
	f.Host.HostKey, f.ProbedAt = h.HostKey(), out.began
	if box := h.Target().Sandbox; box != nil { // it has no systemd, and ends with its engine
		f.Host.Service.Unit, f.Host.Service.ActiveState, f.Host.Service.FileState = "docker.service", "active", "enabled"
		f.Host.IsSandbox = true
		f.started = startedBy{unit: f.Host.Service.Unit, process: []string{"dockerd", "--host=unix://" + box.EngineSocketPath()}}
	}
	if len(missing) > 0 {
		return f, h.Fail(ErrIncomplete, diag.HostIncomplete,
			fmt.Sprintf("%s is missing %s", h.Target(), strings.Join(missing, ", ")), "")
	}
	if v := f.started.systemd; v > 0 && v < neededSystemd {
		return f, h.Fail(ErrIncomplete, diag.HostIncomplete, fmt.Sprintf("%s has systemd %d, which lacks options that requeen uses", h.Target(), v),
			"Upgrade that host to systemd 236 or newer.")
	}
	return f, nil
}

// neededSystemd is the first that knows systemctl show --value. Only backups need 236, for
// systemd-run --collect.
const neededSystemd = 230

// parseProbe reads what probe.sh printed between the two times.
func parseProbe(text, cluster string, before, after time.Time) (f Facts, missing []string, err error) {
	v := map[string]string{}
	var hostKeys, lackedZones, holds, asides, dataAsides, dataRestores, copies, recoveries, schedules, environment, listens, others, databases []string
	for _, line := range strings.Split(text, "\n") {
		key, value, ok := strings.Cut(line, "=")
		switch {
		case !ok || strings.HasPrefix(key, "run"):
		case strings.HasPrefix(key, "recovery"):
			recoveries = append(recoveries, line)
		case strings.HasPrefix(key, "schedule"):
			schedules = append(schedules, line)
		case key == "missing":
			missing = append(missing, value)
		case key == "lacks_zone":
			lackedZones = append(lackedZones, value)
		case key == "host_key":
			hostKeys = append(hostKeys, value)
		case key == "database":
			databases = append(databases, value)
		case key == "hold":
			holds = append(holds, value)
		case key == "aside":
			asides = append(asides, value)
		case key == "data_aside":
			dataAsides = append(dataAsides, value)
		case key == "environment_file":
			environment = append(environment, value)
		case key == "Listen" && strings.HasSuffix(value, " (Stream)"), key == "ListenStream": // before systemd 239
			listens = append(listens, strings.TrimSuffix(value, " (Stream)"))
		case key == "other_root":
			others = append(others, value)
		case key == "copy_ahead":
			copies = append(copies, value)
		case key == "undo_changes":
			f.Host.UndoChanges = append(f.Host.UndoChanges, value)
		case key == "undo_unchanged":
			f.Host.UnchangedUndos = append(f.Host.UnchangedUndos, value)
		case key == "data_restore":
			dataRestores = append(dataRestores, value)
		case v[key] == "":
			v[key] = value
		}
	}
	if v["end"] != "1" {
		return Facts{}, nil, errCutShort
	}
	f.DataRoot, f.KEKVersion, f.RootGone = v["data_root"], v["kek_version"], v["data_root_gone"] == "1"
	f.started, f.realRoot, f.OtherRoots = readStartedBy(v, environment, listens), cmp.Or(v["data_root_real"], f.DataRoot), decodeAll(others)
	if f.CertificatePEM, err = base64.StdEncoding.DecodeString(v["certificate"]); err != nil {
		return Facts{}, nil, fmt.Errorf("the node certificate: %w", err)
	}
	if len(f.CertificatePEM) == 0 {
		f.CertificatePEM = nil
	}
	if f.StateFile, err = base64.StdEncoding.DecodeString(v["state_file"]); err != nil {
		return Facts{}, nil, fmt.Errorf("docker-state.json: %w", err)
	}
	if len(f.StateFile) == 0 {
		f.StateFile = nil
	}
	clock := unixTime(v["clock"])
	f.Host = state.Host{
		MachineID: v["machine_id"], Hostname: v["hostname"], BootID: v["boot_id"],
		System:    goSystem(v["uname"]),
		Restic:    state.ParseResticVersion(v["restic"]),
		ClockSkew: skew(clock, unixTime(v["clock_end"]), before, after),
		Service:   service(v, clock),
		SwarmDir:  swarmDir(v),
	}
	addNetworkFactsAndSubordinateIDs(&f.Host, v)
	f.Host.LacksSystemPaths = slices.Collect(strings.FieldsSeq(v["lacks_system_paths"]))
	f.Host.HostKeys, f.Host.LacksZones = ssh.Fingerprints(hostKeys), lackedZones
	f.Host.Service.Holds, f.Host.Service.Databases = decodeAll(holds), databases
	f.Host.SetAsides = append(setAsides(asides), parseDataAsides(dataAsides)...)
	f.Host.DataRestores, f.Host.CopiesAhead = parseDataRestores(dataRestores), copies
	f.Host.Recoveries = parseRecoveries(recoveries)
	f.Host.Schedules, f.Host.Access = parseSchedules(schedules, f.Host.MachineID, after), parseSSHAccess(text)
	f.Host.Protection = parseAppliedBackupSettings(v["protection"])
	f.Host.RecordCopy, f.Host.History = v["state_record"], parseHistory(v["history"])
	f.Host.IsRebootRequired, f.Host.IsRebootNeedUnknown = v["reboot_required"] != "", v["reboot_need_unknown"] != ""
	f.Host.HasUnfinishedInstall = v["unfinished_install"] != ""
	f.Host.RunToken, _ = strconv.ParseUint(v["token"], 10, 64)
	runs, err := ParseRuns(text)
	if err != nil {
		return Facts{}, nil, err
	}
	f.Host.Runs = append(f.Host.Runs, lists.Filter(runs, func(r state.HostRun) bool { return cluster == "" || r.Cluster == cluster })...)
	return f, missing, nil
}

// skew is the host's clock minus ours. What of the time between before and
// after the script did not take, the way took, half of it before the script.
func skew(start, end, before, after time.Time) time.Duration {
	if start.IsZero() || end.IsZero() {
		return 0
	}
	way := after.Sub(before) - end.Sub(start)
	way = max(way, 0)
	return start.Sub(before.Add(way / 2)).Round(time.Millisecond)
}

func service(v map[string]string, clock time.Time) state.Service {
	s := state.Service{Unit: v["service"], Socket: v["socket"], ActiveState: v["active_state"], FileState: v["file_state"], NoClient: v["no_client"] == "1"}
	if words, err := base64.StdEncoding.DecodeString(v["last_words"]); err == nil && len(words) > 0 {
		first, stack, _ := strings.Cut(string(words), "\n")
		s.LastWords, s.ChangedSince = fmt.Sprintf("%.1000s", said(first)), v["changed_since"] == "1"
		if stack != "" {
			s.Stack = strings.Split(stack, "\n")
		}
	}
	exited, err := strconv.ParseInt(v["exited_monotonic"], 10, 64)
	up, err2 := strconv.ParseFloat(v["uptime"], 64)
	if err == nil && err2 == nil && exited > 0 && !clock.IsZero() {
		ago := time.Duration(up*float64(time.Second)) - time.Duration(exited)*time.Microsecond
		s.ExitedAt = clock.Add(-ago).Round(time.Millisecond)
	}
	return s
}

// said is the message in a line of the engine's log, or the line where it has none.
func said(line string) string {
	if _, rest, ok := strings.Cut(line, ` msg="`); ok {
		if quoted, err := strconv.QuotedPrefix(`"` + rest); err == nil {
			if text, err := strconv.Unquote(quoted); err == nil {
				return text
			}
		}
	}
	return strings.TrimSpace(line)
}

func swarmDir(v map[string]string) state.SwarmDir {
	d := state.SwarmDir{Path: cmp.Or(v["swarm_real"], v["swarm_dir"])}
	number := func(key string) int64 {
		n, _ := strconv.ParseInt(v[key], 10, 64)
		return n
	}
	d.FreeBytes, d.TotalBytes = number("free_bytes"), number("total_bytes")
	d.RootFreeBytes, d.RootTotalBytes = number("root_free_bytes"), number("root_total_bytes")
	d.RootFreeInodes, d.RootTotalInodes = number("root_free_inodes"), number("root_total_inodes")
	d.FreeInode = number("free_inodes")
	if number("total_inodes") == 0 {
		d.FreeInode = 1 << 40 // this file system does not count them
	}
	switch v["swarm"] {
	case "present":
		d.Presence = state.Present
	case "absent":
		d.Presence = state.Absent
	default:
		row, _ := diag.Lookup(diag.DiskUnread)
		d.Problem = &state.Problem{
			Code: diag.DiskUnread, Remedy: row.Remedy,
			Text: fmt.Sprintf("it is unknown whether %s holds the swarm's state: %s", v["swarm_dir"], v["swarm_why"]),
		}
		if note := v["disk_note"]; note != "" {
			d.Problem.Remedy = "Mount that disk on that host, and restart its engine. If the disk is gone for good, run there, as root: rm " + words.Argument(note)
		}
	}
	d.CertificateSHA256 = v["certificate_sha256"]
	d.HasKey, d.Locked = v["has_key"] == "1", v["locked"] == "1"
	d.HasRootCA, d.HasRaft = v["has_root_ca"] == "1", v["has_raft"] == "1"
	d.RootCASHA256 = rootDigest(v["root_ca"])
	d.Managers = peers(v["peers"])
	stateFile, _ := base64.StdEncoding.DecodeString(v["state_file"])
	d.HasStateFile = v["has_state_file"] == "1"
	d.TornStateFile = d.HasStateFile && !json.Valid(stateFile)
	d.Bytes = number("swarm_bytes")
	d.SnapshotBytes, _ = strconv.ParseInt(v["snapshot_bytes"], 10, 64) // none: 0
	d.RaftChangedAt = unixTime(v["raft_changed"])
	d.MountPoint, d.Link = v["mount_point"] == "1", v["swarm_link"]
	return d
}

// peers reads state.json (swarmkit's persistentRemotes), nil where it is another's or
// can't be read.
func peers(text string) []state.Peer {
	var list []state.Peer
	if json.Unmarshal([]byte(text), &list) != nil {
		return nil
	}
	return slices.DeleteFunc(list, func(p state.Peer) bool {
		at, err := netip.ParseAddrPort(p.Addr)
		return err != nil || at.Port() == 0
	})
}

// rootDigest is the digest of the first certificate in a root CA's file, "" where
// it can't be read.
func rootDigest(coded string) string {
	text, err := base64.StdEncoding.DecodeString(coded)
	if err != nil {
		return ""
	}
	return state.RootCADigest(text)
}

// decodeAll decodes base64 words, sorted, each once; those that can't be decoded
// are left out.
func decodeAll(words []string) []string {
	var list []string
	for _, w := range words {
		if text, err := base64.StdEncoding.DecodeString(w); err == nil && len(text) > 0 {
			list = append(list, string(text))
		}
	}
	return lists.SortedUnique(list)
}

// setAsides reads "MTIME RAFT BYTES PATH" lines.
func setAsides(lines []string) []state.SetAside {
	var list []state.SetAside
	for _, line := range lines {
		f := strings.Fields(line)
		if len(f) != 4 {
			continue
		}
		path, err := base64.StdEncoding.DecodeString(f[3])
		if err != nil {
			continue
		}
		bytes, _ := strconv.ParseInt(f[2], 10, 64)
		list = append(list, state.SetAside{Path: string(path), ChangedAt: unixTime(f[0]), HasRaft: f[1] == "1", Bytes: bytes})
	}
	slices.SortFunc(list, func(a, b state.SetAside) int { return strings.Compare(a.Path, b.Path) })
	return slices.CompactFunc(list, func(a, b state.SetAside) bool { return a.Path == b.Path })
}

// goSystem turns `uname -sm` into Go's words.
func goSystem(uname string) string {
	system, machine, _ := strings.Cut(uname, " ")
	switch machine {
	case "x86_64":
		machine = "amd64"
	case "aarch64":
		machine = "arm64"
	case "i386", "i486", "i586", "i686":
		machine = "386"
	case "armv6l", "armv7l", "armv8l":
		machine = "arm"
	}
	return strings.ToLower(system) + "/" + machine
}
