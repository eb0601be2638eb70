package host

import (
	"context"
	"io"
	"net"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// MachineProvider provides the hosts that one command works with. Pool implements it with SSH.
type MachineProvider interface {
	Machine(node string) (Machine, bool)
	LocalRestic() state.Restic
	Close() error
}

// Machine returns the host of the node with the given name, and whether the pool has it.
func (p *Pool) Machine(node string) (Machine, bool) {
	if h, ok := p.hosts[node]; ok {
		return h, true
	}
	return nil, false
}

// Machine combines all operations that other packages perform on a host. Its methods are documented on Host.
type Machine interface {
	Connection
	Inspector
	SwarmDirCopier
	SwarmDirReplacer
	DataReader
	DataWriter
	HelperRunner
	ScheduleInstaller
	Restarter
	Sealer
	CommandRunner
}

// Sealer manages the packet filter of a copy's host.
type Sealer interface {
	InstallSeal(ctx context.Context, g Guard, unit string, allowed []string) error
	ReadSeal(ctx context.Context, unit string) (state.Seal, error)
}

// Connection covers the SSH login to a host, and the sockets and ports that are reached through it.
type Connection interface {
	Target() ssh.Target
	Connect(ctx context.Context) error
	HostKey() string
	Answers() bool
	IsBehindJump(ctx context.Context) bool
	Patience() time.Duration
	PrepareSocketRelay(ctx context.Context) error
	Took() time.Time
	UseSeparateBulkConnections()
	EngineSocket(ctx context.Context, service string) (string, error)
	DialSocket(ctx context.Context, path string) (net.Conn, error)
	EngineConnections() *keepalive.Pool
	DialTCP(ctx context.Context, addr string) (ssh.TCPAnswer, error)
	DialTCPAll(ctx context.Context, addrs []string) (map[string]ssh.TCPAnswer, error)
	WhileListening(ctx context.Context, port string, f func()) error
	Guarded(ctx context.Context, g Guard, f func(context.Context) error) error
}

// Inspector reads facts and files from a host. None of its methods changes the host.
type Inspector interface {
	Probe(ctx context.Context, o ProbeOptions) (Facts, error)
	SwarmFiles(ctx context.Context, swarmDir string) ([]string, error)
	NodeKey(ctx context.Context, swarmDir string, isOptional bool) (string, error)
	OpenLive(ctx context.Context, swarmDir string) (io.ReadCloser, error)
	InspectPaths(ctx context.Context, paths []string) PathReport
	MeasureSizes(ctx context.Context, paths []string, limit time.Duration) map[string]int64
	DiskUsage(ctx context.Context, path string, limit time.Duration) int64
	MeasureDirectories(ctx context.Context, dirs []string, limit time.Duration) []state.LocalCopy
	IdentifyDirectories(ctx context.Context, paths []string, mounts []ContainerMountSource) DirectoryIdentityReport
	ListFiles(ctx context.Context, dirs []string, limit time.Duration) []FileListing
	ReadFiles(ctx context.Context, paths []string) map[string][]byte
	Beside(ctx context.Context, machineID, place string, dirs []string) (map[string]string, error)
	BesideEach(ctx context.Context, machineID string, places, dirs []string) (map[string]map[string]string, error)
	FindMountingProcesses(ctx context.Context, machineID string, places []string) ([][]MountingProcess, error)
	InspectLiveMounts(ctx context.Context, machineID string, mounts []state.LiveMount) ([]state.LiveMount, error)
	FindDatabases(ctx context.Context, directory string) (DatabaseReport, error)
	FindErlangNodeDirs(ctx context.Context, directories []string) ([]ErlangNodeDir, error)
	ListeningPorts(ctx context.Context) (map[string][]int, error)
	RegistryLogin(ctx context.Context, reference string) string
	ProgramWithLibraries(ctx context.Context, name string) (state.Program, error)
	CheckFreeSpace(ctx context.Context, dir string, bytes int64) error
}

// SwarmDirCopier copies a manager's swarm directory for a backup, and writes the host's copy of the state record.
type SwarmDirCopier interface {
	BeginBackup(ctx context.Context, b BackupRun) error
	BackupStatus(ctx context.Context, id string) (run state.HostRun, found bool, err error)
	OpenCopy(ctx context.Context, id string) (io.ReadCloser, error)
	SealedKey(ctx context.Context, id string) ([]byte, error)
	RemoveRun(ctx context.Context, id string, token uint64) error
	StartEngine(ctx context.Context, e EngineStart) error
	WriteStateRecordCopy(ctx context.Context, cluster, machineID, text string) error
	RecordRun(ctx context.Context, cluster, id string, at time.Time) (*state.HostHistory, error)
	NoteDisk(ctx context.Context, swarmDir string) error
}

// SwarmDirReplacer stops an engine and replaces its swarm directory in a recovery.
type SwarmDirReplacer interface {
	Hold(ctx context.Context, s Surgery) error
	Fence(ctx context.Context, s Surgery) (aside string, err error)
	OpenHeld(ctx context.Context, s Surgery) (io.ReadCloser, error)
	Stage(ctx context.Context, s Surgery, size int64, archive io.Reader) error
	Swap(ctx context.Context, s Surgery) (aside string, err error)
	Lift(ctx context.Context, s Surgery) error
	GiveUp(ctx context.Context, s Surgery) error
	ReplaceNodeKey(ctx context.Context, s Surgery, key []byte) error
	SetCertificatesAside(ctx context.Context, s Surgery) error
	RemoveAside(ctx context.Context, r AsideRemoval) error
}

// DataReader reads the applications' data.
type DataReader interface {
	SaveImage(ctx context.Context, socket, id string) (io.ReadCloser, error)
	OpenSource(ctx context.Context, machineID string, source DataSource) (*DataStream, error)
	OpenPausedCopy(ctx context.Context, machineID string, c PausedCopyRequest) (io.ReadCloser, error)
	ChangedFiles(ctx context.Context, top string, dirs []string, after time.Time) ([]string, error)
	CountSQLite(ctx context.Context, dir string, files []string) (counts database.Counts, err error)
}

// DataWriter replaces the applications' data.
type DataWriter interface {
	ReadyData(ctx context.Context, r DataRestore) error
	SwapStaged(ctx context.Context, all []DataRestore, unused func(context.Context) error) (asides [][]string, _ error)
	RestoreData(
		ctx context.Context, r DataRestore, open func(context.Context) (io.ReadCloser, error),
	) (DataRestored, error)
	LookData(ctx context.Context, r DataRestore) (DataPlace, error)
	ForgetData(ctx context.Context, r DataRestore) (replaced bool, err error)
	RestoreFiles(ctx context.Context, r FilesRestore) (FilesRestoreResult, error)
	SetDataAside(ctx context.Context, r DataRestore) (asides []string, err error)
	RestoredVolume(ctx context.Context, restore string) (string, error)
	RemoveMountedAside(ctx context.Context, g Guard, restore, dir string, in MountedVolume) error
	FindExcludedFile(ctx context.Context, aside, place string, patterns []string) (name string, _ error)
	MakeLinks(ctx context.Context, g Guard, links []state.Link) error
	MakeDirectory(ctx context.Context, g Guard, e state.ExcludedPath) error
	SaveContainerDefinitions(ctx context.Context, names []string, lines string) error
	ReadContainerDefinitions(ctx context.Context, names []string) (string, error)
	DeleteContainerDefinitions(ctx context.Context, names []string) error
	DumpRestoreRecord(g Guard, id, name string) DumpRestoreRecord
	Disks(dataRoot string) DiskSyncer
}

// HelperRunner runs requeen's own binary and restic on a host.
type HelperRunner interface {
	EnsureHelper(ctx context.Context) (string, error)
	EnsureRestic(ctx context.Context) (string, error)
	EnsureResticPassword(ctx context.Context, machineID, name, fresh string) (string, error)
	ResticPasswords(ctx context.Context, prefix string) ([]string, error)
	RunReadHelper(ctx context.Context, machineID, helper string, stdin io.Reader, stdout io.Writer) error
	RunResticBackup(ctx context.Context, b ResticBackupRequest, link ResticConnection) (isIncomplete bool, _ error)
	BackUpStream(ctx context.Context, s ResticStreamRequest, link ResticConnection) error
	BeginRestoreBatch(ctx context.Context, all []RestoreWithArchive) (b EmptyTargetRestoreBatch, err error)
	UnpackRestoreBatch(ctx context.Context, b EmptyTargetRestoreBatch) ([]string, error)
	FinishRestoreBatch(ctx context.Context, all []DataRestore) ([]string, error)
	ListMoveCopyKeys(ctx context.Context, cluster string) ([]string, error)
	RemoveMoveCopiesExcept(ctx context.Context, g Guard, keys []string) error
	AdoptMoveCopies(ctx context.Context, g Guard, orders []MoveCopy) ([]string, error)
	UpdateMoveCopies(
		ctx context.Context, g Guard, updates []*MoveCopyUpdate, isLast bool, progress func(bytes, total int64),
	) error
}

// ScheduleInstaller installs and removes scheduled backups on a host, along with their SSH keys.
type ScheduleInstaller interface {
	PutSchedule(ctx context.Context, s Schedule) error
	TakeSchedule(ctx context.Context, cluster, backup, machineID string, token uint64) error
	ScheduleValues(ctx context.Context, cluster, backup string) (map[string][]byte, error)
	UploadHelpersForPlatforms(ctx context.Context, systems []string) ([]byte, error)
	RunPreflightCheck(ctx context.Context, s Schedule) (r RehearsalResult, err error)
	TrySchedule(ctx context.Context, s Schedule) (RehearsalResult, error)
	RecordPreflightVerdict(ctx context.Context, s Schedule, verdict string) error
	RunAsSchedule(ctx context.Context, c ScheduleCommand) (CommandResult, error)
	WriteAppliedProtection(ctx context.Context, cluster, machineID string, record state.AppliedProtection) error
	EnsureScheduleKey(ctx context.Context, a ScheduleAccessGuard) (string, error)
	RemoveScheduleKey(ctx context.Context, a ScheduleAccessGuard) error
	AddSSHRoute(ctx context.Context, a ScheduleAccessGuard, r state.Route, hostKeys []string) error
	RemoveSSHRoute(ctx context.Context, a ScheduleAccessGuard, node string) error
	AuthorizeScheduleKey(ctx context.Context, a ScheduleAccessGuard, user, from, public string) ([]string, error)
	RevokeScheduleKey(ctx context.Context, a ScheduleAccessGuard) error
	AddSFTPRoute(ctx context.Context, a ScheduleAccessGuard, l SFTPLogin, from string) error
	RemoveSFTPRoute(ctx context.Context, a ScheduleAccessGuard, server string) error
	TrySFTPLogin(ctx context.Context, server ssh.Target) (SFTPLoginResult, error)
}

// CommandRunner runs shell commands and drills.
type CommandRunner interface {
	Run(ctx context.Context, c ssh.Command) error
	Output(ctx context.Context, c ssh.Command) (string, error)
	RunCommand(ctx context.Context, g Guard, args []string, seconds int) error
	BeginDrill(ctx context.Context, service string, size int64, archive io.Reader) (*Drill, error)
	DrillData(ctx context.Context, d DataDrill, archive io.Reader) (DataDrilled, error)
	BeginSandbox(ctx context.Context, o SandboxOptions) (*Sandbox, error)
}
