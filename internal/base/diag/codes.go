package diag

import "sort"

// Class says what a code does to a run.
type Class string

// The classes of codes. A refusal stops a goal, never the whole plan; a hazard
// of a destructive class must be approved; a notice is shown and no more.
const (
	Refusal     Class = "refusal"
	Destructive Class = "destructive"
	Hazard      Class = "hazard"
	Notice      Class = "notice"
)

// Code is a row of the one table of RQ codes, from which the documentation is
// made. Meaning says what was seen and why it matters, Remedy what to do.
type Code struct {
	ID      string
	Class   Class
	Title   string
	Meaning string
	Remedy  string
}

// The codes. RQ1xx are about backups and what they do to the running swarm,
// RQ2xx are refusals, RQ3xx are about what could not be looked at, RQ4xx are
// about a run.
const (
	SingleManager         = "RQ101"
	TasksOnManager        = "RQ102"
	NoSpareManager        = "RQ103"
	PlaintextBackup       = "RQ105"
	SuspectBackup         = "RQ106"
	UnlockKeyElsewhere    = "RQ107"
	RebootWhileLocked     = "RQ108"
	BackupFromFuture      = "RQ109"
	NeverOpened           = "RQ110"
	UndeclaredManager     = "RQ111"
	BackupDamaged         = "RQ112"
	UndeclaredNode        = "RQ113"
	BackupNotSigned       = "RQ117"
	IdentityOnNode        = "RQ118"
	UnlockKeyNowhere      = "RQ119"
	StateReplaced         = "RQ120"
	ManagerUnfenced       = "RQ121"
	WritesMayBeLost       = "RQ122"
	SurvivorBehind        = "RQ123"
	NotOpenedYet          = "RQ124"
	StateGoesBack         = "RQ125"
	NoSharedLock          = "RQ126"
	UnlockKeyKept         = "RQ127"
	UnlockKeyToFetch      = "RQ128"
	AutolockOff           = "RQ129"
	ContainersEnd         = "RQ130"
	VolumesKept           = "RQ131"
	WorkRepeats           = "RQ132"
	SharedMounts          = "RQ133"
	ContainersUnknown     = "RQ134"
	DataReplaced          = "RQ135"
	NoUndo                = "RQ561"
	DataKept              = "RQ136"
	ServiceReplaced       = "RQ138"
	NotAsItWas            = "RQ139"
	DataNotHeld           = "RQ137"
	ZoneLosesQuorum       = "RQ140"
	DataUnprotected       = "RQ190"
	DataShrunk            = "RQ191"
	DataChanged           = "RQ183"
	DatabasePaused        = "RQ198"
	DatabaseHomeless      = "RQ199"
	ServiceWontRun        = "RQ192"
	ServiceAdapted        = "RQ194"
	ConstraintDropped     = "RQ184"
	ContainersNotRestored = "RQ195"
	OtherArchitecture     = "RQ196"
	NodeNotChecked        = "RQ197"
	ServicesDown          = "RQ451"
	SourcesFailed         = "RQ452"
	ApplicationsNotBack   = "RQ453"
	DataMayNotFit         = "RQ454"
	EntryRemoved          = "RQ141"
	TicksAreEngines       = "RQ142"
	ImplausibleTerm       = "RQ143"
	NodesReadmitted       = "RQ144"
	MachineIDShared       = "RQ145"
	SwarmEnds             = "RQ146"
	EngineFileLost        = "RQ149"
	EngineDiffers         = "RQ148"
	LargeSnapshot         = "RQ147"
	BackupsRemoved        = "RQ150"
	NotMoved              = "RQ151"
	MoveLoses             = "RQ152"
	MoveUnfit             = "RQ290"
	MoveUnfinished        = "RQ291"
	HostUnfit             = "RQ299"
	HostDiffers           = "RQ478"
	VolumeInTheWay        = "RQ479"
	PastUnreadable        = "RQ294"
	OldVersions           = "RQ461"
	MoveFailed            = "RQ460"
	ServicesStop          = "RQ160"
	DataWhileWritten      = "RQ161"
	SourcesDamaged        = "RQ158"
	StorageAway           = "RQ458"
	GlobalStops           = "RQ162"
	DataLeftOut           = "RQ163"
	ServicesAtRest        = "RQ164"
	ContainersPaused      = "RQ165"
	DrillFailed           = "RQ167"
	DatabaseLacks         = "RQ168"
	StoreUnsupported      = "RQ169"
	ScheduleStray         = "RQ170"
	HostForked            = "RQ541"
	ScheduleCopied        = "RQ542"
	BackupUnread          = "RQ171"
	FirstUseOnRoot        = "RQ172"
	BackupsOnDataHost     = "RQ515"
	ImageUnconfirmed      = "RQ516"
	NoConditionalWrites   = "RQ173"
	BackupsRetained       = "RQ174"
	IncludeUnmatched      = "RQ178"
	OtherSwarmStores      = "RQ179"
	ScheduleForeign       = "RQ175"
	ImageReplaced         = "RQ176"
	PanelDiffers          = "RQ157"
	DependencyStays       = "RQ159"
	DatabaseStartsFirst   = "RQ166"
	LeftAsItIs            = "RQ177"
	ImageGone             = "RQ297"
	NotStaged             = "RQ459"
	BackupsDeletable      = "RQ462"
	SharedPart            = "RQ281"
	RollbackUnfinished    = "RQ282"
	KeptForData           = "RQ185"
	ReplicaErased         = "RQ154"
	OldMemberReturns      = "RQ155"
	OldCopySetAside       = "RQ156"
	FilesReplaced         = "RQ181"
	LinkMoved             = "RQ483"
	FileMountedAlone      = "RQ182"
	OlderHoldsData        = "RQ186"
	NewerBackupUsed       = "RQ153"
	ReadElsewhere         = "RQ187"
	DataLeftBehind        = "RQ188"
	RecordUnusable        = "RQ246"
	AddressesExchanged    = "RQ247"
	BackupsVanished       = "RQ189"
	RecoveryLeft          = "RQ180"
	WrittenSince          = "RQ193"
	QuorumWouldBeLost     = "RQ201"
	NoCandidate           = "RQ202"
	NoRoom                = "RQ203"
	ClockSkew             = "RQ204"
	NoUnlockKey           = "RQ205"
	LiveRestore           = "RQ206"
	WrongCluster          = "RQ207"
	OneMachineTwice       = "RQ208"
	NotHealthy            = "RQ209"
	RepositoryUnusable    = "RQ210"
	HelperMissing         = "RQ211"
	TwoClusters           = "RQ212"
	AmbiguousNode         = "RQ213"
	LeaderNamed           = "RQ214"
	NodeIDTwice           = "RQ215"
	RunInProgress         = "RQ216"
	LeftoverStuck         = "RQ217"
	NodeDiffers           = "RQ218"
	SwarmDiffers          = "RQ219"
	NodeUndeclared        = "RQ220"
	Undecided             = "RQ221"
	NotAllowed            = "RQ222"
	NothingToRecover      = "RQ223"
	ManagerGone           = "RQ224"
	BackupUnfit           = "RQ225"
	LockNeeded            = "RQ226"
	ManagersFirst         = "RQ227"
	PortClosed            = "RQ228"
	Stalled               = "RQ229"
	NoSignKey             = "RQ235"
	DataUnfit             = "RQ236"
	DataStayBehind        = "RQ230"
	NotCreated            = "RQ232"
	ServiceWaits          = "RQ231"
	PartUnfit             = "RQ237"
	NameUnmatched         = "RQ238"
	RecoveryTargeted      = "RQ240"
	DataRootUnknown       = "RQ241"
	PruneWaits            = "RQ250"
	BackupNotCopied       = "RQ251"
	ScheduleUnplaced      = "RQ270"
	ScheduleWaits         = "RQ280"
	RepositoryElsewhere   = "RQ271"
	FreshnessUnknown      = "RQ272"
	SuspectWaits          = "RQ273"
	ScheduleUnrehearsed   = "RQ274"
	ScheduleDiffers       = "RQ275"
	CredentialsReplaced   = "RQ518"
	CredentialsKept       = "RQ529"
	KeyNotRevoked         = "RQ519"
	ScheduleUnitFailed    = "RQ520"
	NoSuchService         = "RQ260"
	FilesUnfit            = "RQ286"
	DatabaseFiles         = "RQ287"
	OtherMajorVersion     = "RQ535"
	DataUnusable          = "RQ261"
	ResticMissing         = "RQ262"
	BackupPartial         = "RQ283"
	DataNotFresh          = "RQ285"
	RestoreOvertaken      = "RQ293"
	ClockMayBeAhead       = "RQ466"
	OlderCopyUsed         = "RQ467"
	IncompleteCopy        = "RQ296"
	HostUnreachable       = "RQ301"
	HostKeyUnknown        = "RQ302"
	HostKeyChanged        = "RQ303"
	NotRoot               = "RQ304"
	EngineUnanswered      = "RQ305"
	DiskUnread            = "RQ306"
	HostIncomplete        = "RQ307"
	JumpHostFails         = "RQ308"
	UnfinishedRun         = "RQ401"
	LockHeld              = "RQ402"
	PlanStale             = "RQ403"
	PlanAltered           = "RQ404"
	NotApproved           = "RQ405"
	ManagerLeftLocked     = "RQ406"
	BackupUnreadable      = "RQ407"
	RunTokenRefused       = "RQ408"
	ConfigurationDiffer   = "RQ409"
	ManagerAnswers        = "RQ410"
	PlanExpired           = "RQ411"
	NotRestored           = "RQ412"
	CheckFailed           = "RQ413"

	// The codes of rolling reboots and Docker upgrades.
	MaintenanceLosesQuorum = "RQ484"
	EngineDowngrade        = "RQ485"
	OverlayVersions        = "RQ486"
	EngineVersionDiffers   = "RQ487"
	MaintenanceRefused     = "RQ488"
	MaintenanceUnfinished  = "RQ489"
	MaintenanceStopped     = "RQ490"
	OldClientsRefused      = "RQ521"
	InstallUnfinished      = "RQ522"
	RebootNeedUnknown      = "RQ523"

	NoHolder = "RQ501"

	WALRefused        = "RQ491"
	WALNotStored      = "RQ492"
	WALGap            = "RQ493"
	TimeNotRestorable = "RQ494"
	WALNotReplayed    = "RQ495"
	OtherDataOlder    = "RQ496"
	NewerWALUnused    = "RQ497"

	SlotUnused        = "RQ507"
	SlotDropped       = "RQ508"
	MetricsNotWritten = "RQ509"

	ExcludedDataMissing = "RQ511"

	CopyNotPlanned = "RQ550"
	CopyReachesOut = "RQ551"
	ScriptFailed   = "RQ552"
	CopyFollows    = "RQ553"
	CopyNotSealed  = "RQ554"

	KeyNotDelivered    = "RQ414"
	RepositoryEmptied  = "RQ420"
	DataUsed           = "RQ421"
	DataNotRead        = "RQ430"
	ServicesNotResumed = "RQ431"
	CommandAfterFailed = "RQ450"
	NoClusterLock      = "RQ456"
	ApprovalLapsed     = "RQ440"
	NotGivenUp         = "RQ441"
)

// Codes gives the whole table, sorted by ID.
func Codes() []Code {
	list := make([]Code, len(codes))
	copy(list, codes)
	sort.Slice(list, func(i, j int) bool { return list[i].ID < list[j].ID })
	return list
}

// Remedy is what the table says to do about a code.
func Remedy(id string) string {
	c, _ := Lookup(id)
	return c.Remedy
}

// Lookup finds a code's row.
func Lookup(id string) (Code, bool) {
	for _, c := range codes {
		if c.ID == id {
			return c, true
		}
	}
	return Code{}, false
}

var codes = []Code{
	{SingleManager, Hazard, "The swarm has only one manager",
		"The swarm has one manager now, or will have only one after a step of the plan. Nothing can be deployed " +
			"while that manager is down, for example during a backup that stops it. If its host is lost, only the " +
			"backups remain.",
		"Run three managers, each in its own zone. Until then, make backups when nobody is deploying."},
	{TasksOnManager, Hazard, "Containers on a node are stopped",
		"A node's containers stop when Docker is stopped on that node, or when the node leaves the swarm. The swarm " +
			"restarts their tasks on other nodes, or on the same node afterwards. After a backup, requeen restarts " +
			"standalone containers (if the host has the docker CLI) and systemd units that depend on Docker. " +
			"Containers that were started with --rm are not restarted.",
		"Drain managers (availability \"drain\"), so that they run no other work. Or make backups without stopping " +
			"Docker. In the backup block: swarm { consistency = \"live\" }"},
	{NoSpareManager, Hazard, "The swarm temporarily has no spare manager",
		"While this manager is down, or until the next one has joined, there are just enough managers for a quorum. " +
			"If another one fails, the control plane stops until a manager returns.",
		"Run five managers if you make backups often, or make them at quiet times."},
	{PlaintextBackup, Hazard, "The backup is not encrypted",
		"Anyone who can read the repository gets the cluster's CA key, its secrets and its join tokens.",
		"Set recipients in the repository block and remove plaintext."},
	{SuspectBackup, Hazard, "A backup is suspect",
		"requeen does not trust a backup if its swarm has a different creation time, its raft position went " +
			"backwards, another copy of the swarm has made backups at the same time, it has far fewer services or " +
			"nodes than the previous backup, a check found it damaged, or it failed a test restore (drill). A " +
			"suspect backup does not count as a recent backup, and never displaces an older one. Its good copies of " +
			"data are still restored, unless it may belong to another swarm or its raft position went backwards.",
		"Inspect the backup: requeen backup show. If it failed a drill, make a new one: requeen apply -backup. If " +
			"you emptied the swarm on purpose, confirm that once: requeen apply -backup -approve=RQ106"},
	{UnlockKeyElsewhere, Hazard, "The backup does not contain the unlock key",
		"The swarm is auto-locked. Without the current unlock key this backup can't be restored.",
		"Store the unlock key together with the key that decrypts the backups. To print it, on a manager: docker " +
			"swarm unlock-key. The backup's manifest records the key's fingerprint."},
	{RebootWhileLocked, Hazard, "A reboot during the backup leaves the manager locked",
		"While Docker is stopped, only a running systemd unit on the host knows the unlock key. If the host loses " +
			"power in that time, the manager comes back locked.",
		"If that happens: requeen apply. Or on that manager: docker swarm unlock"},
	{BackupFromFuture, Hazard, "A backup has a date in the future",
		"The backup's timestamp is ahead of this machine's clock. requeen can't determine its age, and does not " +
			"count it as a recent backup.",
		"Correct the clocks (NTP) on this machine and on the managers."},
	{NeverOpened, Notice, "The backups have not been test-decrypted",
		"No recent check has shown that you still have the key (identity) that decrypts the backups, or the identity " +
			"on this machine matches none of the recipients.",
		"Set identity in the repository block, then: requeen backup verify"},
	{UndeclaredManager, Hazard, "A manager is not in the configuration",
		"The manager counts towards the quorum, but requeen can't check its host, use it or stop it. If the declared " +
			"managers are actually workers, the swarm may still be running under other managers, and a restore would " +
			"create a second swarm.",
		"Add a node block for the manager, or demote it and remove it from the swarm."},
	{BackupDamaged, Hazard, "A backup is damaged",
		"A file of the backup is missing or has changed since it was stored, or the backup is missing a part that a " +
			"manager needs to start.",
		"Don't rely on this backup. Find out what changed the repository."},
	{UndeclaredNode, Notice, "A node is not in the configuration",
		"The node runs tasks, but has no node block. requeen leaves it unchanged.",
		"Add a node block for the node. Or set cluster.prune_nodes, so that plans remove undeclared nodes from the " +
			"swarm."},
	{BackupNotSigned, Hazard, "A backup does not have the required signature",
		"The backup has no signature that matches the repository's verify_key, or it is unsigned while other backups " +
			"in the repository are signed. Anyone with write access to the repository could have stored it, with " +
			"their own swarm inside. If verify_key is set, requeen never restores or copies such a backup, does not " +
			"count it as a recent backup, and does not let it displace other backups.",
		"If the backup was signed with an earlier key, add that key to verify_key. If it was made before you set " +
			"verify_key, unset verify_key to use it. Otherwise find out who writes to the repository."},
	{IdentityOnNode, Hazard, "The key that decrypts the backups is on a node",
		"The key (identity) that decrypts the backups is only known to be on the swarm's hosts. If it is lost with " +
			"them, no backup can be restored. Applications with data on such a host are at risk.",
		"Copy the key to a machine outside the swarm, and run requeen backup verify latest there. Or keep a copy in " +
			"another safe place, and set identity_has_copy = true in the repository block."},
	{UnlockKeyNowhere, Hazard, "The unlock key is not stored anywhere else",
		"The swarm is auto-locked. As far as requeen can tell, only the running managers know the unlock key. If all " +
			"of them stop, the swarm can't be unlocked and no backup can be restored.",
		"Store the unlock key now. To print it, on a manager: docker swarm unlock-key. Then set cluster.unlock_key, " +
			"for instance to env(\"UNLOCK_KEY\"), or unlock_key_escrow = true in the backup block."},
	{StateReplaced, Destructive, "A new cluster replaces the old one",
		"The quorum is permanently lost. One manager becomes the only manager of the swarm, with a new state that " +
			"lists no others. Its old state is set aside, not deleted. requeen stops every other manager that it can " +
			"reach.",
		"The plan compares the remaining managers, and shows what you would lose with each. Check that comparison, " +
			"then approve."},
	{ManagerUnfenced, Destructive, "A manager may still be running",
		"requeen can't reach the manager, so it can't stop it. If the manager is still running together with other " +
			"old managers, they form a second swarm with the same ID. Changes made in that swarm are lost when it " +
			"connects to the new one. For a trial beside a running swarm, make a copy with backup get -as instead.",
		"Make sure that the manager is off and stays off, or bring it back. Then add it to recovery { assume_dead } " +
			"or approve this code."},
	{WritesMayBeLost, Destructive, "Confirmed changes may be lost",
		"A change is confirmed once a majority of the managers has stored it. requeen could not read enough managers " +
			"to be sure that the chosen one has every change. Or the chosen manager's raft log is damaged, and the " +
			"entries after the damage are lost.",
		"If the message names other managers, give requeen access to their swarm state. The disk is enough, even if " +
			"its host will never run again. Or accept the loss and approve this code."},
	{SurvivorBehind, Destructive, "A backup is newer than the remaining managers",
		"A verified backup of this swarm has changes that the best remaining manager does not have. Or a manager has " +
			"only the state from before an earlier recovery.",
		"Compare the backup with the managers' state. To use the backup instead: requeen plan -restore=ID. Or add " +
			"restore to recovery.allow, and remove force_new_cluster from it."},
	{NotOpenedYet, Hazard, "The backup has not been decrypted yet",
		"This machine has no key (identity) for the backup, or no unlock key for an auto-locked swarm. requeen " +
			"therefore checks the backup only during apply, before it changes any host.",
		"Plan on a machine that has both the identity and the unlock key. Or check the backup on that machine first: " +
			"requeen backup verify"},
	{StateGoesBack, Destructive, "The swarm goes back to an earlier state",
		"Everything that was created, changed or removed after the backup is undone: services, secrets, configs, and " +
			"nodes that joined since.",
		"Check the age of the backup, then approve."},
	{NoSharedLock, Hazard, "No shared lock protects this run",
		"No manager responds and no repository can be reached, or `-lock=false` was set. Only the locks on the " +
			"individual hosts prevent a concurrent run. In this case a recovery stores no safety copy.",
		"Make sure that nobody else is running requeen for this cluster."},
	{UnlockKeyKept, Hazard, "The old unlock key stays valid",
		"Anyone who had the unlock key before the recovery, or has it from a backup, can still unlock managers.",
		"Add recovery { unlock_key_to } with a command, or with a file if a repository has recipients, and plan " +
			"again. Or rotate the key afterwards and store the new one. On a manager: docker swarm unlock-key " +
			"--rotate"},
	{UnlockKeyToFetch, Hazard, "The new unlock key is not stored anywhere yet",
		"The plan turns auto-lock on, and only the running managers will know the new unlock key. If all of them " +
			"stop, the swarm can't be unlocked, and backups made from then on can't be restored.",
		"Add recovery { unlock_key_to } with a command, or with a file if a repository has recipients, and plan " +
			"again. Or print the key right after this step, and store it with the key that decrypts the backups. On " +
			"a manager: docker swarm unlock-key"},
	{AutolockOff, Hazard, "Managers start without an unlock key",
		"The plan turns auto-lock off. The key to the raft log, which contains every secret, is then stored " +
			"unencrypted on each manager's disk. A manager that is currently locked still needs the old unlock key " +
			"once.",
		"Make sure that the managers' disks are protected in another way. Keep the old unlock key for the backups " +
			"that were made with it."},
	{ContainersEnd, Hazard, "Containers are stopped",
		"Nodes stop and remove every container that the new cluster does not know. On a host where Docker is " +
			"stopped, all containers stop. The swarm restarts the services that it still has.",
		"Check which containers will stop. For the whole list, see recovery.containers: requeen show -json. Save any " +
			"data that exists only in those containers."},
	{VolumesKept, Hazard, "Anonymous volumes are kept",
		"When a node removes a container, it also deletes the container's anonymous volumes. To keep them, requeen " +
			"first creates a placeholder container that uses them and never runs (requeen-RECOVERY-CONTAINER, label " +
			"io.requeen.recovery).",
		"After the recovery, requeen status lists these containers and volumes. To delete the containers and keep " +
			"the volumes: requeen host cleanup"},
	{WorkRepeats, Hazard, "Jobs may run again, and updates may resume",
		"The restored state contains jobs that had not completed, services that had stopped, or updates that were in " +
			"progress. They continue from that point, regardless of what has happened since. A job that is restored " +
			"individually runs again.",
		"Make sure that running them twice does no harm. Stop anything that must not run as soon as the swarm " +
			"responds."},
	{SharedMounts, Destructive, "Two containers may write to the same storage",
		"A node can't be reached, but may still be running. The swarm starts its tasks on other nodes. If the tasks " +
			"use storage that both nodes can reach, two containers may write to it at the same time.",
		"Make sure that the node is off, or disconnect it from the storage. Then approve. Adding the node to " +
			"assume_dead does not approve this code."},
	{ContainersUnknown, Hazard, "requeen can't tell which containers stop",
		"requeen could not read the tasks in the state that it restores, or could not list the containers on a host.",
		"For a backup, provide its key (identity) and the unlock key. For a host, check that SSH reaches it and that " +
			"Docker is running. Then plan again."},
	{ZoneLosesQuorum, Hazard, "If one zone fails, the quorum is lost",
		"Too many managers are in the same zone (labels.zone). If that zone fails, the remaining managers are not a " +
			"majority, and the control plane stops. requeen can't check this if some managers have no zone.",
		"Spread the managers over three zones: 1-1-1 for three, 2-2-1 for five, 3-2-2 for seven."},
	{EntryRemoved, Hazard, "A node is removed by force",
		"The node's entry in the swarm and its certificates become invalid. If the host is still running, it is no " +
			"longer a member, but its containers keep running until its Docker leaves the swarm.",
		"To let the host rejoin, run this on it: docker swarm leave --force. Then add a node block for it, and the " +
			"next plan joins it under a new ID."},
	{TicksAreEngines, Hazard, "Docker ignores the swarm's tick settings",
		"Each manager uses the heartbeat and election ticks from its own Docker configuration. If the swarm's " +
			"settings differ, Docker only logs a warning.",
		"Set swarm-raft-heartbeat-tick and swarm-raft-election-tick in daemon.json on every manager to the values in " +
			"the configuration. Then restart Docker on one manager at a time."},
	{ImplausibleTerm, Notice, "A backup has an impossible raft term",
		"A new cluster needs a higher raft term than the old swarm ever had. Otherwise old managers could keep " +
			"running alongside it. The term in this manifest is higher than elections could have produced, so " +
			"requeen ignores it. Somebody may have edited the manifest.",
		"Check who can write to the repository. The restore ignores this term and continues."},
	{NodesReadmitted, Hazard, "Removed nodes regain access",
		"These nodes were removed from the swarm after the backup, so the restored swarm still trusts them. Anyone " +
			"who has such a host, or its disk, controls a member of the swarm again.",
		"After the restore, lock them out. On a manager, for each of them: docker node rm --force NODE. Then: docker " +
			"swarm ca --rotate"},
	{MachineIDShared, Notice, "Hosts have the same machine ID",
		"The hosts were cloned from one image, including its /etc/machine-id. requeen can still tell them apart, but " +
			"other software, such as a DHCP server, may not.",
		"On all but one of these hosts, when a reboot is possible: rm /etc/machine-id; systemd-machine-id-setup; " +
			"reboot"},
	{SwarmEnds, Destructive, "Another swarm is shut down",
		"The hosts belong to a different swarm than the one in the backup, and that swarm may be healthy. Its state " +
			"is set aside on its managers, and everything that it runs stops.",
		"Make sure that this swarm was created by mistake (docker swarm init over the old swarm), and that the hosts " +
			"don't belong to another cluster. Then approve."},
	{EngineFileLost, Destructive, "A damaged Docker database is replaced with an empty one",
		"Docker fails because one of its internal databases is damaged. requeen renames the file, and Docker creates " +
			"an empty one. The plan says what the file contained.",
		"If you have a good copy of the file, replace the damaged file with it and plan again. Otherwise approve " +
			"this code."},
	{LargeSnapshot, Destructive, "A new manager may not get the snapshot in time",
		"The quorum depends on the new manager immediately, and the swarm commits nothing until that manager has " +
			"received the leader's snapshot. If the link is too slow, the transfer keeps restarting, and the only " +
			"way to return to one manager is to force a new cluster.",
		"Check that the link between the managers is fast enough, then approve. Or remove the configs and secrets " +
			"that you don't need, and wait for the next snapshot."},
	{EngineDiffers, Hazard, "A node joins with a different Docker version",
		"The node's Docker version differs from that of a manager. A swarm works with mixed versions, but an older " +
			"engine may not support a feature that a service uses, and can't restore a backup made by a newer one.",
		"Install the same Docker version on all hosts, unless you are upgrading them."},
	{NotMoved, Destructive, "Some data or containers are not moved",
		"A move transfers only what the backup contains. The new hosts start without the listed data and containers.",
		"To move them too, include them in the backup. Otherwise approve this code."},
	{MoveLoses, Destructive, "The interrupted cut-over continues without some data",
		"The new hosts have not received all data, or have accepted writes that the old hosts don't have.",
		"If you don't need that data, approve this code. To return to the old hosts: requeen abandon"},
	{HostUnfit, Refusal, "The new host can't replace the old one",
		"Docker on the new host maps containers to different user IDs, or its data root is not where a mount expects " +
			"it. Or a published port is already in use on the host, or the host does not have an address that the " +
			"cluster block names.",
		"Correct that setting on the new host or in the configuration, then plan again."},
	{HostDiffers, Destructive, "A new host differs from the old one",
		"The swarm's traffic would use a different network than before, such as the internet. Or containers would " +
			"get different addresses, or lack a file of the operating system that they mount.",
		"To remove the difference, follow the plan's advice. If you want the change, approve this code."},
	{VolumeInTheWay, Hazard, "The new node already has a volume with that name",
		"No running container uses the existing volume. The cut-over sets its files aside, and deletes nothing.",
		"If you need those files, copy them first."},
	{MoveUnfit, Refusal, "The move can't start",
		"Writes would be lost, or the new hosts are not ready. Nothing was stopped.",
		"Fix the cause, then: requeen plan -cut-over"},
	{MoveUnfinished, Refusal, "A move is not finished",
		"A cut-over is running or was interrupted, or the applications have moved out of this swarm. No other plan " +
			"runs on this swarm, and no backup is made.",
		"If no cut-over is running, finish it with requeen apply -cut-over, or return to the old hosts: requeen " +
			"abandon"},
	{PastUnreadable, Refusal, "An earlier state of the repository can't be read",
		"-as-of takes a time for a versioned S3 bucket, or the path of a snapshot for a directory or an SFTP server. " +
			"The credentials must be allowed to list and read object versions, and a backup must have existed at " +
			"that time.",
		"Correct the value of -as-of. To see which time requeen suggests: requeen backup list"},
	{OldVersions, Hazard, "Lost backups are in the bucket's old versions",
		"Backups were deleted or overwritten. The bucket keeps their old versions until those expire.",
		"Add -as-of with the suggested time: requeen backup list -as-of TIME"},
	{MoveFailed, Refusal, "The cut-over has failed",
		"The message gives the cause, and says whether the applications now run on the old or the new hosts.",
		"Fix the cause, then: requeen apply -cut-over. To return to the old hosts: requeen abandon"},
	{BackupsRemoved, Hazard, "Backups are deleted",
		"Your keep rules no longer cover these backups. Deleted backups can't be recovered. The newest verified " +
			"backup is always kept.",
		"Check the list of backups. To keep more of them, raise a number in the keep block and plan again."},
	{ServicesStop, Hazard, "Services are down while their data is read",
		"requeen scales the services that use a volume or directory to 0, reads the data, and scales them up again. " +
			"Meanwhile, the label io.requeen.scale records each service's previous scale. Docker remembers only one " +
			"earlier version of a service, so docker service rollback no longer returns to the previous release " +
			"after the backup.",
		"Run the backup at a quiet time. Or declare a before command that makes a consistent copy of the data, and " +
			"remove quiesce. To go back to an earlier release after a backup, deploy that release again."},
	{SourcesDamaged, Notice, "Stored data is damaged",
		"A file that several incremental backups share is missing or has changed. The sources that depend on it are " +
			"marked as damaged in every backup. The rest of those backups is intact, and a restore recovers as much " +
			"as it can. The next backup uploads the node's data again. Or a file of stored WAL is damaged, and the " +
			"times that need it can be restored only if another repository has it.",
		"Check the storage's disk. After a break-in, -as-of can read a bucket's old versions or a NAS's snapshots " +
			"until they expire: requeen explain break-in. To see which backups are affected: requeen backup list"},
	{DataWhileWritten, Notice, "Data is read while it may change",
		"Applications may write to the data while it is read, or did so when the restored backup was made. Either " +
			"neither quiesce nor a before command is configured, or somebody started a service during the backup. A " +
			"database restored from such a copy may be damaged.",
		"List the services that use the data in quiesce, or declare a before command that makes a consistent copy. " +
			"If nothing writes to the data, there is nothing to do."},
	{BackupsDeletable, Notice, "Backups may not survive a break-in",
		"Anyone who breaks into the schedule's host gets its credentials for the repository. Backups in a versioned " +
			"S3 bucket survive this, provided that those credentials can't delete object versions. A directory or an " +
			"SFTP server needs snapshots, which requeen can't detect. requeen does not check Google Cloud Storage or " +
			"Azure Blob Storage.",
		"On a NAS, turn on daily snapshots that the server's login can't delete. For an S3 bucket, see the steps: " +
			"requeen backup policy -help"},
	{GlobalStops, Hazard, "A global service stops on every node",
		"A global service can't be scaled down. While its data is read, requeen stops it on all nodes, even on nodes " +
			"whose data is not read.",
		"If the service must not stop everywhere, use a before command instead."},
	{DataLeftOut, Hazard, "The backup is made without some data",
		"The data can't be read, and on_error = \"continue\" allows a backup without it. The backup's manifest " +
			"records what is missing.",
		"Check that the data exists and that its node can be reached. To make the backup fail without this data, set " +
			"on_error = \"fail\"."},
	{DataNotHeld, Hazard, "The backup does not contain all configured data",
		"The volume or directory was added to the configuration after the backup, or could not be read at the time " +
			"(on_error = \"continue\"). Or this backup was made at the end of a recovery, and contains only the " +
			"swarm's state. Services that use the data start without it, although an older backup may have it.",
		"Restore the data from the backup that the message names, or find one with requeen backup list. Then: " +
			"requeen plan -restore=ID -only=volume.NAME"},
	{DataUnprotected, Notice, "Some application data is not in any backup",
		"Services or containers use volumes, files or images that no backup block covers, or that were added after " +
			"the last backup. If their host is lost, they are lost with it. An application is at risk if a service with " +
			"several tasks keeps files in anonymous volumes, which no backup can hold.",
		"To back up all of them, add this line to the backup block: applications {}"},
	{DataShrunk, Hazard, "Data may have been lost since the last good backup",
		"Most files in a volume or directory are gone. Or its database, or a table that had only ever grown, is " +
			"almost empty. Or its database can't start, or has been replaced by a different one. The new copy is " +
			"suspect: it never displaces a good copy, and -restore=latest with -only skips it.",
		"If the data was lost, restore the backup that the alarm names. If the change was intended: requeen apply " +
			"-backup -approve=RQ191:volume.NAME"},
	{DataChanged, Hazard, "Data has changed, possibly on purpose",
		"A table or a source has lost most of its content, an application is gone, or rows can no longer be counted. " +
			"This is reported once, and does not raise an alarm. The last backup from before the change is kept for " +
			"30 days.",
		"If the change was not intended, restore the backup that the message names."},
	{DatabasePaused, Hazard, "A database is paused while it is copied",
		"The database's container is paused while its files are copied on its host, which takes a few seconds per " +
			"gigabyte. Connections stay open, and requests are answered afterwards.",
		"Run the backup at a quiet time."},
	{DrillFailed, Hazard, "An application failed its drill",
		"The drill started the application from a backup, in isolation. A part was missing, or its database did not " +
			"start, or the application passed earlier and has now failed twice. It counts as at risk until it passes " +
			"a drill.",
		"To see the drill's log, or to repeat the drill after a fix and a new backup: requeen backup drill " +
			"-only=application.NAME"},
	{DatabaseLacks, Hazard, "Some parts of a database are not restored",
		"A copy of a running PostgreSQL server never contains the rows of unlogged tables. A base backup also omits " +
			"replication slots and the link to a separate WAL directory, so the WAL is restored into the data " +
			"directory. Passwords that were set after the backup are not restored either.",
		"Refill those tables and set those passwords again. A restored standby gets its slot back, but other " +
			"consumers must be set up again. To keep such rows in future backups, use ALTER TABLE … SET LOGGED, or " +
			"add a database block."},
	{StoreUnsupported, Hazard, "A data store may not be restorable from its files",
		"A data store runs while its files are copied, and its documentation does not support that, or Dragonfly could " +
			"not be made to save. requeen stores the files anyway, and the application is at risk until a safe copy exists.",
		"Give the source a block with quiesce, or with a before command that makes the store write its own backup. " +
			"If the data is backed up elsewhere or can be rebuilt, add the source to exclude in the applications block. " +
			"If a volume or directory block copies it, add it to disposable in the cluster block instead."},
	{BackupsOnDataHost, Hazard, "The only backups are on the host that has the data",
		"The repository is on the disks of a node that has an application's data, or that is the only manager. If " +
			"that host is lost, its backups are lost with it. Backups still succeed, but the application is at risk.",
		"Keep the backups on another machine or in a bucket: change the repository's url, or add a second repository " +
			"with copies. If its files outlive the host anyway, add to the repository block: survives_host_loss = true"},
	{ImageUnconfirmed, Hazard, "An image is in no backup, and no registry was seen to have it",
		"The attribute images leaves the image out, and its registry did not confirm at the last backup that it has " +
			"the image. A new host could not start the application. Backups still succeed, but the application is at risk.",
		"To store every image, remove images from the applications block. If you can provide the image in another " +
			"way, add it to that block: exclude = [\"image.NAME:TAG\"]"},
	{IncludeUnmatched, Hazard, "An include pattern matches no application",
		"A pattern in the include list of an applications block matches no stack, Compose project, service or " +
			"container, so nothing is backed up for it.",
		"Correct the name in include, or remove it. To see the applications: requeen status"},
	{OtherSwarmStores, Hazard, "Another copy of this swarm stores backups here",
		"A swarm with the same ID has made a backup on hosts that are not in this configuration. This is expected " +
			"after a trial recovery. Both swarms continue to make backups, and neither deletes the other's.",
		"If the other swarm is the real one, use its configuration, and switch these hosts off."},
	{DatabaseHomeless, Hazard, "A database keeps its files in its container",
		"The database's files are not in a volume, or are in the anonymous volumes of a service with several tasks. " +
			"They can't be backed up, and are lost when the container is replaced, for example at the next " +
			"deployment. The PostgreSQL 18 image needs its volume at /var/lib/postgresql, not at " +
			"/var/lib/postgresql/data.",
		"Dump the database, mount a named volume at its data directory, and load the dump. If the database is meant " +
			"to start empty, give its service the label io.requeen.backup=false."},
	{ServiceWontRun, Hazard, "A service can't run",
		"The service's image, its data or a path that it mounts is missing, or no node meets its placement " +
			"constraints. Or the service crashes, its restart policy does not start a new task, or its update is " +
			"paused.",
		"To see why the service's tasks don't start, on a manager: docker service ps --no-trunc NAME"},
	{ServiceAdapted, Hazard, "A service is changed so that it can run",
		"A placement constraint named a host that was replaced, an image tag has moved or its digest did not survive " +
			"the restore, or restored data needs a named volume instead of an anonymous one. Or the service had " +
			"stopped, its update was stuck, or its database comes from an older backup. requeen changes the service " +
			"in the swarm, but can't change the stack file or the panel that deploys it.",
		"Make the same change in the stack file or panel that deploys the service. Otherwise the next deployment " +
			"undoes it."},
	{ContainersNotRestored, Hazard, "Standalone containers are not restored",
		"The containers' volumes and files are restored, but the containers themselves are not in the backup. They " +
			"were excluded or removed, or the backup was made by an earlier release of requeen.",
		"Start the containers the way you originally did, for example: docker compose up -d"},
	{OtherArchitecture, Hazard, "An image is for another architecture",
		"The backup contains the image that ran on the old host. The new host has a different CPU architecture, so " +
			"the image does not start on it.",
		"Use a host with the original architecture, or rebuild the image on the new host."},
	{NodeNotChecked, Notice, "A node's application data was not checked",
		"requeen can't reach the node, or the configuration does not declare it with a connection. The node may have " +
			"volumes, files and images that are not in any backup.",
		"Check that the node has a connection block and that SSH reaches its host. To declare a node: requeen node " +
			"add"},
	{ApplicationsNotBack, Refusal, "Some applications were not restored",
		"An application's data, image or container could not be restored, and the run continued with the other " +
			"applications. The application stays stopped, unless it was running before and none of its parts was " +
			"changed.",
		"Fix each cause, then run the command shown next to it"},
	{DataMayNotFit, Notice, "A volume may not fit on its node",
		"The node does not have enough disk space for a volume of an application that is down. The run checks again " +
			"before it downloads the volume. If the volume still does not fit, its application stays stopped, and " +
			"the other applications are restored.",
		"Free up space on the node, before or after this run. Then: requeen apply"},
	{ServicesDown, Refusal, "Some services are not running",
		"requeen stopped, moved, tied or restored a service or a container, in this run or an earlier one, and it " +
			"has not yet reached the state that the plan showed. Every apply fails until it does, or until you " +
			"accept its current state with -approve.",
		"Fix the cause of each failure. If a service then stays pending, update it with --force. To check again: " +
			"requeen status"},
	{SourcesFailed, Refusal, "Some application data is not in the backup",
		"The backup contains everything else. The last good copy of the missing data is kept.",
		"Fix the cause, then: requeen apply -backup. To stop backing up a source, add its name to exclude in the " +
			"applications block."},
	{ServicesAtRest, Hazard, "Services are still scaled to 0",
		"An interrupted run scaled the services down to read their data. The label io.requeen.scale records each " +
			"service's previous scale.",
		"To scale them up again: requeen apply"},
	{ContainersPaused, Hazard, "Containers may be paused",
		"If a volume or directory changes while it is read, requeen pauses the containers that mount it, and reads " +
			"the changed files again. Connections stay open, and requests are answered afterwards.",
		"To limit the pause, set pause_max in the applications block. To never pause containers for their files, set " +
			"consistency = \"live\" in that block."},
	{HostForked, Hazard, "A host went back to a snapshot, or has a twin",
		"A repository has a backup or WAL of the host that the host does not remember. Its data is still backed up, but " +
			"does not become latest until you restore the newer data or accept what the host has.",
		"To see both times, and the command for each choice: requeen status"},
	{ScheduleCopied, Refusal, "A schedule runs on a copy of its host",
		"The machine ID is not the one under which the schedule was installed. The schedule stores nothing, runs no hook " +
			"and sends no heartbeat. It sends one message under the machine's own name.",
		"On a copy, remove the schedule. If the machine has taken the node's place: requeen apply"},
	{ScheduleStray, Hazard, "A schedule may run on a host that is not in the configuration",
		"The schedule on that host made a backup, but the host no longer has a node block, so requeen can't check " +
			"it. Its timer may still run with the old configuration, and delete backups according to the old keep " +
			"rules. The keys that were stored on the host are still there. requeen reports this for 48 hours after " +
			"that backup, or for max_age if that is longer. It stops earlier if another node replaces the host or " +
			"the swarm is recovered, unless the swarm still sees the host.",
		"If the host is gone or was only renamed, this warning clears by itself. If another node has replaced the " +
			"host, add the host's name to replaces in that node's block. If the host is still running, remove its " +
			"schedule with the command in the message."},
	{RecoveryLeft, Notice, "An interrupted recovery left something behind",
		"A recovery stopped before it replaced anything. Either it left a directory next to the swarm directory that " +
			"contains the whole cluster state unencrypted, or it is still keeping Docker stopped on a host.",
		"To clean up: requeen abandon"},
	{BackupUnread, Hazard, "A backup can't be read now",
		"The storage did not return the backup's manifest: it was busy, refused access, or has moved the file to " +
			"cold storage. The backup may be intact. requeen neither counts it nor deletes it.",
		"Check that the storage is available and allows access, then try again. If a lifecycle rule moves backups to " +
			"cold storage, exclude manifest.json from that rule."},
	{CredentialsReplaced, Destructive, "A schedule's storage credentials are replaced",
		"The schedule gets the storage credentials of the shell that runs apply, in place of those that are in use, " +
			"or it gets its first ones and they may destroy a bucket's old versions. " +
			"Anyone who breaks into the schedule's host can use them, so they must not be an administrator's.",
		"Check that this shell has the credentials that are meant for the server, and approve this code."},
	{CredentialsKept, Notice, "A schedule keeps its storage credentials",
		"This shell has other storage credentials than a schedule, as an administrator's shell usually does. " +
			"The plan does not install them, so the schedule fails if its own key is revoked.",
		"Only if this shell has the server's new key: requeen apply -replace-credentials"},
	{KeyNotRevoked, Hazard, "A schedule's key could not be revoked",
		"All other steps were done. requeen does not contact that SFTP server again.",
		"If the server still exists, delete the line with that key from the login's .ssh/authorized_keys."},
	{ScheduleUnitFailed, Hazard, "systemd failed to run a unit of the schedule",
		"systemd on the schedule's host did not load, start or remove a unit. The preflight check and the test of " +
			"notifications run in a temporary copy of the schedule's service, with its drop-ins.",
		"Fix the cause that systemd reports on that host (journalctl -u 'requeen-*'), and repeat the command."},
	{ScheduleForeign, Destructive, "A schedule from another configuration is stopped",
		"The schedule on that host stores backups in another repository, or its backup block is not in this " +
			"configuration. It may belong to another configuration directory, such as one from an earlier requeen " +
			"init. After this plan it makes no more backups. Its existing backups are kept.",
		"To keep that schedule, use the directory that installed it, or rename this cluster block. To stop the " +
			"schedule: requeen apply -approve=RQ175"},
	{FirstUseOnRoot, Hazard, "A new repository is on the root file system",
		"This file:// repository is empty, and its directory is on the root file system of this machine. If a disk " +
			"or a share should be mounted at that path, it is missing, and backups would fill the machine's own disk.",
		"If a disk or a share should be mounted at that path, mount it and plan again. Otherwise there is nothing to " +
			"do."},
	{NoConditionalWrites, Hazard, "A repository can't provide a lock",
		"The repository's storage does not support conditional writes, which requeen needs for the lock. It can " +
			"still store backups. The lock in the swarm still prevents concurrent runs for this cluster.",
		"Backups need no action. The manual's page \"Storages\" lists the storages that support the lock."},
	{BackupsRetained, Notice, "A retention policy prevents a deletion",
		"The storage's retention period has not yet expired for backups that your keep rules no longer cover, or for " +
			"files left by an interrupted backup.",
		"Nothing to do. The first plan after the retention period deletes them."},
	{QuorumWouldBeLost, Refusal, "The quorum would be lost",
		"Too few managers would be left. If one more were stopped or demoted, the control plane would stop.",
		"Bring the missing managers back first, or add another one. Then plan again."},
	{NoCandidate, Refusal, "No manager can be used for the backup",
		"requeen needs a healthy manager that is in the configuration and can be reached. If the backup stops " +
			"Docker, that manager must not be the leader.",
		"Make sure that at least one manager is healthy and can be reached over SSH, then plan again."},
	{NoRoom, Refusal, "Too little disk space on a host",
		"A file system has too few free bytes or inodes: the one with Docker's data root, the one where a backup is " +
			"staged, or the one that data is restored to. A full disk stops a manager, and can damage its raft log.",
		"Free up space on that host. For a backup, you can also choose another manager in swarm { from }. To see " +
			"what requeen has set aside: requeen host cleanup"},
	{ClockSkew, Refusal, "The clocks differ too much",
		"Certificates, backup ages and the lock all need clocks that agree within five minutes. requeen status also " +
			"reports smaller differences.",
		"Correct the clocks (NTP), then plan again."},
	{NoUnlockKey, Refusal, "The unlock key is missing or wrong",
		"The swarm is auto-locked, or was when the backup was made. A stopped manager needs the current unlock key, " +
			"and a backup needs the key that was valid when it was made. requeen has no key, or the wrong one.",
		"Set cluster.unlock_key, for instance to env(\"UNLOCK_KEY\")."},
	{LiveRestore, Refusal, "live-restore prevents swarm mode",
		"Docker on that host is configured with live-restore, which is incompatible with swarm mode. On a member of " +
			"a swarm, Docker fails the next time it starts.",
		"Remove live-restore from daemon.json on that host."},
	{WrongCluster, Refusal, "The host belongs to another swarm",
		"The host's swarm ID is not this cluster's, or the host has become a different node since the plan was made. " +
			"The address may be wrong, or somebody ran docker swarm init or docker swarm join on the host.",
		"Correct the node's address or connection, or set cluster.id."},
	{OneMachineTwice, Refusal, "Two nodes are the same machine",
		"Two node blocks lead to the same machine ID, so one of the addresses is wrong.",
		"Correct the address or connection of one of them."},
	{AddressesExchanged, Refusal, "A node answers at another node's address",
		"The host at a node's address is one that the backups know under another node's name, for example because " +
			"DHCP has exchanged two addresses. requeen does not change these nodes or back up their data until the " +
			"configuration is correct.",
		"Give each node block the address that its host has now, or give the hosts their old addresses back."},
	{NotHealthy, Refusal, "The swarm is not healthy enough",
		"No manager with a working control plane responds, too few managers are up, or a recovery can't continue by " +
			"itself. The message says which case applies, and what is blocked: a backup, a restore, a join or the " +
			"recovery.",
		"To see the state of the swarm: requeen status. To see how to recover it: requeen plan"},
	{RepositoryUnusable, Refusal, "The repository can't be used",
		"requeen can't list, read or write the repository, or can't encrypt for its recipients. As a result it can't " +
			"tell whether a backup is due, or can't store, copy or delete one.",
		"Check the repository's URL, credentials and recipients, then plan again."},
	{HelperMissing, Refusal, "requeen can't run on this host",
		"requeen copies its own binary to each host, but has no binary that runs on this one. The binary for the " +
			"host's architecture is missing, is a different version, or needs a newer C library.",
		"Put requeen-linux-ARCH of the same version next to requeen, for example requeen-linux-arm64. The packages " +
			"and archives include it."},
	{TwoClusters, Refusal, "requeen found two swarm IDs",
		"The hosts or the backups of this cluster, or a backup that you import, belong to more than one swarm.",
		"Set cluster.id to the right one, and correct or remove the others."},
	{AmbiguousNode, Refusal, "requeen can't identify a node",
		"More than one entry in the swarm could be this node, for instance after a reinstallation under the same " +
			"name.",
		"Remove the old entry. On a manager: docker node demote, then docker node rm"},
	{LeaderNamed, Refusal, "The chosen manager is the leader",
		"The backup's swarm block names the manager that is currently the leader. Stopping the leader leaves the " +
			"swarm without a control plane for 10 to 20 s. Stopping another manager does not.",
		"Set from = \"follower\", or name another manager. Or make another manager the leader first (docker node " +
			"demote and promote, one manager at a time)."},
	{NodeIDTwice, Refusal, "Two machines have the same node ID",
		"A swarm directory was copied from one machine to another, for example by cloning the machine. Node IDs must " +
			"be unique. If only one of the machines is in the configuration, requeen suspects a copy when the swarm " +
			"lists the node under a different hostname or address. A different address alone can also be caused by " +
			"NAT.",
		"Find out which machine is the right one. On the other, stop Docker and move its swarm directory aside."},
	{RunInProgress, Refusal, "Another run is active",
		"The other run may have stopped a manager. Stopping a second one could lose the quorum.",
		"Wait until that run has finished, or run requeen apply on the machine where it was started. Then plan again."},
	{LeftoverStuck, Refusal, "An interrupted run can't be cleaned up now",
		"A host or a service is in a state in which requeen can neither finish the run nor clean it up safely. For " +
			"example, a service is waiting for the node that has its data, and that node does not accept tasks.",
		"Make sure that the affected host is up and its node accepts tasks, then plan again."},
	{NodeDiffers, Refusal, "A node differs from the configuration",
		"The node's role, availability, labels or address differ, or the node is not an active member of the swarm. " +
			"requeen status reports every such difference. A plan reports only those that it can't correct, and says " +
			"why. Its other steps are planned as usual.",
		"Follow the plan's advice, or change the configuration to match the node."},
	{SwarmDiffers, Refusal, "The swarm differs from the configuration",
		"Auto-lock or another setting of the cluster block differs. requeen status reports every such difference. A " +
			"plan reports only those that it can't correct, and says why. Its other steps are planned as usual.",
		"Follow the plan's advice, or change the configuration to match the swarm."},
	{NodeUndeclared, Refusal, "A node is not in the configuration",
		"cluster.prune_nodes is set, but this plan does not remove the node. The message says why.",
		"Add a node block for the node, or follow the plan's advice."},
	{Undecided, Refusal, "requeen can't tell yet if the quorum is lost",
		"requeen sees no leader. This may be temporary: an election can take two minutes, and a network problem may " +
			"clear up.",
		"Nothing to do: requeen plan waits as long as needed. Or bring the named managers back."},
	{NotAllowed, Refusal, "The configuration does not allow this recovery",
		"requeen uses only the kinds of recovery that recovery { allow } lists. Without that block, it only starts " +
			"Docker and unlocks managers.",
		"Add this kind of recovery to recovery { allow }, have the change reviewed, then plan again."},
	{NothingToRecover, Refusal, "There is nothing to recover from",
		"No host has any swarm state, and no repository has a verified backup of this cluster.",
		"Don't create a new swarm yet. Look for other disks, copies of the swarm directory and other repositories " +
			"first. If this cluster never had a swarm: requeen plan -create"},
	{ManagerGone, Refusal, "A manager is gone",
		"The manager's host can't be reached or has no Docker, so requeen can't bring it back. The swarm has fewer " +
			"managers than configured.",
		"Start the host, and check that SSH reaches it and that Docker is installed. Or make another node a manager " +
			"in the configuration, and the next plan lets it join."},
	{BackupUnfit, Refusal, "The backup can't be restored",
		"The backup does not exist, can't be read or decrypted, is damaged, or was made from another cluster or from " +
			"a worker. Or latest is ambiguous, because the backups come from several branches of the swarm's " +
			"history. Or the target host is unsuitable: it can't be reached, or its Docker can't start or is older " +
			"than the one that made the backup.",
		"Choose another backup, or another manager. recovery { restore_onto } names the manager for every restore. " +
			"For one restore: requeen plan -restore=ID -onto=NODE"},
	{LockNeeded, Refusal, "This step needs the lock",
		"Steps that store, copy or delete backups, or that change the swarm's nodes or objects, need the lock, but " +
			"-lock=false turns it off. Without the lock, two concurrent runs could stop or demote two managers.",
		"Run the command without -lock=false. To recover a swarm without the lock: requeen plan -lock=false, then " +
			"apply that plan."},
	{ManagersFirst, Refusal, "Missing managers must be replaced first",
		"requeen demotes a running manager only if enough other managers are up. Until then, it only replaces the " +
			"missing one.",
		"Bring the missing managers back, or configure fewer managers. Then plan again."},
	{PortClosed, Refusal, "The leader can't connect to a node's swarm port",
		"Managers connect to each other on TCP port 2377, or on the port in cluster.listen_addr. If that port is " +
			"closed, a promoted worker does not become a manager, and stops running tasks.",
		"Open the port on that node for the other managers, both in the host's firewall and in your provider's. Then " +
			"run: requeen apply"},
	{Stalled, Refusal, "The swarm can't commit changes",
		"The swarm has a leader and answers queries, but the leader's log does not reach a manager that the quorum " +
			"depends on. Usually the snapshot is too large for the link. Nothing can be deployed, and failed tasks " +
			"are not replaced.",
		"Fix the link between the managers, and the swarm continues by itself. To see how to return to a single " +
			"manager: requeen plan"},
	{NoSignKey, Refusal, "requeen can't sign backups here",
		"The repository has a verify_key, but the matching private key is missing. An unsigned backup would not be " +
			"trusted, so requeen does not make one.",
		"Set sign_key in the repository block to the file that requeen backup keygen wrote (mode 0600), or to the " +
			"key itself from env() or a sensitive variable."},
	{RecoveryTargeted, Refusal, "A recovery can't be limited with -target",
		"The steps of a recovery depend on each other. Running only some of them could leave the cluster without a " +
			"quorum, or split it in two.",
		"Plan without -target. To limit what a recovery may do, use recovery { allow }."},
	{DataRootUnknown, Refusal, "requeen can't find Docker's data directory",
		"Docker is stopped or not in a swarm, and requeen can't be sure that its data is gone. The swarm state may " +
			"be intact in another directory, or on a disk that is not mounted, so requeen does not replace it.",
		"If nothing was lost on that host, start Docker, so that requeen can find the directory. Otherwise set " +
			"engine { data_root } in the node block."},
	{PruneWaits, Refusal, "Deleting old backups is postponed",
		"The swarm has problems or is being recovered, or another run is active. Any of the backups may still be " +
			"needed.",
		"Recover the swarm first (requeen plan), then prune again."},
	{BackupNotCopied, Refusal, "A backup can't be copied to another repository",
		"The target repository has a different file with the same ID, or the backup can't be decrypted, or can't be " +
			"signed for that repository. A backup counts only when all its repositories have it.",
		"Check that this machine has the identity and the signing key, then plan again. If the copy in the target " +
			"repository is damaged, move it away by hand, and the next plan makes a new one."},
	{ScheduleUnplaced, Refusal, "A schedule can't be installed or changed",
		"The schedule's host can't be checked or does not know the schedule's time zone, or something that the " +
			"schedule needs is missing on this machine.",
		"Check that SSH reaches the host, or name another node in schedule { on }. Then plan again."},
	{ScheduleWaits, Refusal, "Changes to schedules are postponed",
		"A recovery has not finished on the schedule's host or has not restored the swarm, some data is not restored " +
			"yet, or the run takes no lock.",
		"Finish the recovery (requeen plan, requeen apply), or abandon it (requeen abandon). Then plan again."},
	{RepositoryElsewhere, Refusal, "The repository's directory is missing or empty",
		"This file:// repository used to contain backups, or contains them on a schedule's host, or its disk or " +
			"share is not mounted on this machine. requeen neither lists nor stores backups in it, because a new " +
			"backup would end up on the machine's own disk.",
		"Mount the disk or the share, then try again. To start an empty repository on purpose, create its directory " +
			"and an empty file .requeen in it."},
	{FreshnessUnknown, Refusal, "requeen can't tell if a backup is due",
		"The storage did not return the manifest of a backup that may be recent enough. requeen stops a manager only " +
			"if a new backup is needed.",
		"Check that the storage is available and allows access, then plan again. To make a new backup anyway: " +
			"requeen plan -backup"},
	{SuspectWaits, Refusal, "Confirm or replace a suspect backup",
		"The newest backup is suspect. The swarm still has the same number of services, so a new backup might be " +
			"suspect too.",
		"If the backup failed a drill, make a new one: requeen apply -backup. If services are missing, deploy them " +
			"again, and the next backup counts. If you removed them on purpose, confirm that once: requeen apply " +
			"-backup -approve=RQ106"},
	{ScheduleUnrehearsed, Refusal, "A schedule has not passed its preflight check",
		"When requeen apply installs a schedule, it runs a preflight check on the schedule's host. The host must see " +
			"the same repository, be able to write to it, and be able to log in to the nodes that its runs need. If " +
			"the check fails, the schedule stays installed. If the host sees a different repository, the scheduled " +
			"runs store nothing.",
		"Run requeen apply. It repeats the preflight check, and says what to fix."},
	{ScheduleDiffers, Refusal, "The installed backup settings differ from the configuration",
		"The schedule, retention rules or alerts that were last applied differ from this configuration. Somebody may " +
			"have applied another branch.",
		"See the changes with requeen plan, and install them with requeen apply."},
	{NoSuchService, Refusal, "A service in the backup block does not exist",
		"The backup block stops this service while data is read, or runs a command in it. But the swarm has no " +
			"service with this name, or the service is a job.",
		"Correct quiesce or service in the backup block. To list the names: docker service ls"},
	{DataUnusable, Refusal, "Data can't be read for the backup",
		"A volume, directory or database does not exist, uses a driver that requeen can't read, or is waiting for an " +
			"interrupted restore to finish. Or its host can't be reached or is not ready. requeen makes no backup, " +
			"because the backup would look complete without being so.",
		"Check that the data exists and that its node can be reached. Or set on_error = \"continue\" for this data, " +
			"to make the backup without it and record it as missing."},
	{ResticMissing, Refusal, "restic is missing",
		"Incremental backups, and restores from them, need restic 0.14 or later on the machine where requeen runs " +
			"and on the hosts that have the data. If a host has no restic, requeen copies the local binary to it, " +
			"provided that the binary runs on that host.",
		"Install restic on the machine that the message names. On the machine where requeen runs, you can instead " +
			"set RQ_RESTIC to the path of the binary."},
	{HostUnreachable, Hazard, "A host can't be reached",
		"The SSH connection failed or was lost, or the login was refused. requeen does not know the state of this " +
			"host. It may still be running.",
		"Check the address, the network and the ssh configuration."},
	{HostKeyUnknown, Hazard, "A host key is unknown",
		"ssh has no key for this host, and requeen never accepts an unknown key.",
		"Verify the host's key through another channel. Then connect once with the ssh command that the message " +
			"prints."},
	{HostKeyChanged, Hazard, "A host key has changed",
		"The host was reinstalled, or a different machine answers at its address.",
		"Find out why the key changed. Then replace it with the command that the message prints."},
	{NotRoot, Hazard, "No root access on a host",
		"requeen needs root to read the swarm directory and to stop Docker.",
		"Connect as root, or set become = \"sudo\" with a NOPASSWD rule."},
	{EngineUnanswered, Hazard, "Docker does not answer",
		"The host can be reached, but Docker is not running, has crashed, did not answer in time, or listens on an " +
			"address that requeen can't use.",
		"On that host: systemctl status docker"},
	{DiskUnread, Hazard, "A swarm directory can't be read",
		"requeen can't tell if this host has the swarm's state, or can't read its node certificate or raft log.",
		"Check Docker's data directory and the mounts on that host. If a disk is permanently gone, remove its line " +
			"from the host's /etc/fstab, then: systemctl daemon-reload"},
	{HostIncomplete, Hazard, "Required programs are missing on a host",
		"requeen needs sh, coreutils, tar and systemd 236 or newer on every host, and a login shell that runs " +
			"commands.",
		"Install the missing programs."},
	{JumpHostFails, Hazard, "The connection through a jump host fails",
		"The jump host or ProxyCommand that leads to this host is down, refuses the login, has an unknown key, or " +
			"does not forward the connection. The host itself may be running, so requeen does not treat it as dead, " +
			"even if assume_dead names it.",
		"Fix the jump host, or name another one in the ssh configuration. If the host itself is permanently gone " +
			"too, set connection { none = true } in its node block, and name it in recovery { assume_dead }."},
	{UnfinishedRun, Notice, "An earlier run did not finish",
		"The run left a journal on this machine, or files on a host. If the message says that the run is still " +
			"active, wait for it.",
		"To finish it or clean it up: requeen apply"},
	{StorageAway, Refusal, "The storage is unavailable",
		"The repository's storage stopped responding during a run. requeen waits five minutes for it, or 50 seconds " +
			"if no manager responds. After that, the run starts no further steps.",
		"Check the storage and the network. Then continue: requeen apply"},
	{LockHeld, Refusal, "Another run holds the lock",
		"Only one run at a time may change a cluster. A run that has lost its lock stops.",
		"Wait until that run has finished. If its machine is permanently gone, use the number in the message: " +
			"requeen force-unlock NUMBER"},
	{PlanStale, Refusal, "The plan is out of date",
		"Something has changed since the plan was made.",
		"Make a new plan: requeen plan"},
	{PlanAltered, Refusal, "The plan file was changed",
		"The file's digest does not match its content.",
		"Never edit a plan file. Make a new plan: requeen plan"},
	{NotApproved, Refusal, "A step is not approved",
		"Steps that destroy data or have another serious risk run only after you approve them.",
		"Approve the whole plan with -digest, or single codes with -approve=CODE."},
	{ManagerLeftLocked, Refusal, "A manager is locked",
		"Docker is running on the manager, but can't rejoin the swarm until it gets the unlock key.",
		"To unlock it: requeen apply. Or on that manager: docker swarm unlock"},
	{BackupUnreadable, Refusal, "The new copy can't be read",
		"requeen checked the copy and could not read it, so it stored nothing.",
		"To make a new copy: requeen apply"},
	{RunTokenRefused, Refusal, "A newer run has taken over",
		"Another run took over the lock and has already worked on this host.",
		"Make a new plan: requeen plan"},
	{ManagerAnswers, Refusal, "A manager that was assumed dead is responding",
		"A new cluster would evict every old manager that it can reach, even a running majority with newer changes. " +
			"requeen therefore did not create it.",
		"If that manager is in the configuration, plan again, because the quorum may have returned with it. To move " +
			"to other hosts, declare the old and the new nodes, with replaces, and use requeen apply -cut-over. For " +
			"a trial, make a copy instead: requeen explain staging"},
	{PlanExpired, Refusal, "The plan has expired",
		"A plan that destroys something, or restores something that was deleted, is valid only for a short time, " +
			"because the situation may have changed.",
		"Make a new plan and review it: requeen plan"},
	{NotRestored, Refusal, "The recovered swarm is incomplete",
		"Something from the backup or the old state is missing in the new swarm.",
		"Compare the missing objects with the backup: requeen backup show. The old state is still on the host, set " +
			"aside."},
	{CheckFailed, Refusal, "A check after the recovery failed",
		"The swarm responds, but a command in recovery.verify failed. The swarm is left as it is.",
		"Fix what the command reports, then run requeen apply: it continues with that command. If the command itself " +
			"is wrong, correct recovery.verify first. The next apply then closes this run, and plans the remaining " +
			"work."},
	{MaintenanceLosesQuorum, Destructive, "The swarm has no quorum while a manager restarts",
		"With one or two managers, nothing can be deployed or rescheduled until that manager is back. Tasks on the " +
			"other nodes keep running. If the manager does not come back, the swarm needs a recovery.",
		"Approve it at a time when nobody deploys, or add managers first."},
	{EngineDowngrade, Destructive, "Docker is downgraded",
		"An older Docker may not be able to read what a newer one has written. A manager that can't read its state " +
			"has to join again, and the last one needs a restore.",
		"Check maintenance.engine_version. If the older version is what you want, approve it."},
	{OverlayVersions, Hazard, "Docker versions can't share encrypted overlay networks",
		"Docker 25.0.13, 25.0.14, 28.2.2 and 29.0.0 to 29.2.0 can't exchange traffic with any other version on " +
			"overlay networks that have the option encrypted. Other networks are not affected.",
		"If you have such networks, expect them to be split until all nodes run the same version."},
	{EngineVersionDiffers, Hazard, "Nodes run another Docker version than the declared one",
		"A plan upgrades them only if maintenance.install is set, and never together with a recovery or a restore. " +
			"The difference alone fails no such run, and no scheduled one.",
		"Set maintenance.install, or install that version yourself. Then: requeen apply"},
	{MaintenanceRefused, Refusal, "Nodes can't be rebooted or upgraded now",
		"A maintenance needs a healthy swarm and a backup, and must be able to keep each service with its data. It " +
			"never restarts the host on which requeen runs. The message names what is in the way.",
		"Do what the message says, and plan again."},
	{MaintenanceUnfinished, Refusal, "A reboot or an upgrade is not finished",
		"A run has failed or was interrupted. One node may still be drained, and the services with data on it are " +
			"then down. The swarm records how far the run has come, so any machine can continue.",
		"To continue: requeen apply. To only bring the current node back: requeen apply -reboot=cancel"},
	{MaintenanceStopped, Refusal, "A reboot or an upgrade has stopped",
		"A step has failed, so no further node was touched. The message describes the state of the current node. " +
			"No node is rebooted twice when you continue.",
		"Fix the cause, and then continue: requeen apply"},
	{OldClientsRefused, Destructive, "The new Docker refuses old clients of its socket",
		"Docker 29.0 to 29.2 refuse clients that use an API older than 1.44, and later versions one older than 1.40. " +
			"Such a client keeps running, so requeen can't see that it has stopped working. Traefik 3.6.0 and earlier " +
			"lose their routes, also behind a socket proxy.",
		"Upgrade those applications first, and check the sites with maintenance.verify. Then approve it."},
	{InstallUnfinished, Refusal, "An installation of Docker has not succeeded",
		"The host's packages may be half installed, whatever version Docker reports. The host keeps the record of " +
			"the attempt until maintenance.install succeeds there. If you have completed the installation by hand, " +
			"remove /var/lib/requeen/maintenance/install on the host.",
		"Fix the cause, and then install again: requeen apply"},
	{RebootNeedUnknown, Refusal, "It is not known whether a host needs a reboot",
		"-reboot=required goes by /run/reboot-required and /run/reboot-needed. On a host without apt or zypper, " +
			"it also asks needs-restarting -r. A host that gives no answer is not rebooted.",
		"Install dnf-plugins-core or yum-utils on the host, or reboot it with -reboot and -target."},
	{WALRefused, Refusal, "The WAL of a database can't be stored",
		"A point_in_time block names a database that does not meet its conditions. requeen creates no replication slot " +
			"that could fill the database's disk.",
		"Change the setting that the message names, and then run: requeen apply"},
	{SlotUnused, Notice, "A replication slot keeps WAL that nothing stores",
		"A PostgreSQL server has requeen's replication slot, but no point_in_time block names it. Its WAL grows up to " +
			"max_slot_wal_keep_size, or until the disk is full.",
		"To drop the slot: requeen apply"},
	{SlotDropped, Notice, "A replication slot was dropped while its server was running",
		"Without the slot, the server may remove WAL before it is stored. Patroni drops every slot that it does not know.",
		"If Patroni manages the server, add the slot requeen_wal to its ignore_slots. To create the slot: requeen apply"},
	{MetricsNotWritten, Notice, "A schedule can't write its metrics",
		"The last run could not write the schedule's textfile, so Prometheus sees old metrics or none.",
		"Make that file writable for root, or change textfile in the schedule block. Then run: requeen apply"},
	{WALNotStored, Refusal, "The newest WAL of a database is not stored",
		"A run has failed or was killed, or the last run is three intervals ago. A lost host would cost the commits " +
			"since then. The server keeps its WAL up to max_slot_wal_keep_size.",
		"To store the WAL now, or see why that fails: requeen backup wal NAME"},
	{WALGap, Refusal, "The stored WAL of a database has a gap",
		"No backup leads to the newest stored WAL. A stored file is damaged, or the server has exceeded " +
			"max_slot_wal_keep_size, has lost its replication slot, or has got other data. No time since the gap can be " +
			"restored until the next backup.",
		"To start a new window with a backup: requeen apply"},
	{TimeNotRestorable, Refusal, "A database can't be restored to that time",
		"The time lies in none of the windows that the database's backups and stored WAL cover. requeen does not choose " +
			"another time for you.",
		"Name a time in one of the windows, or a backup's ID. To see the windows: requeen status"},
	{CopyNotPlanned, Refusal, "The applications of a copy can't be restored",
		"A cluster with a copy_of block restores whole applications into a swarm of its own. It refuses a plan in which " +
			"a script or a replacement would have no effect, or that could change the original.",
		"Follow the message, and plan again."},
	{CopyReachesOut, Hazard, "A copy gets the secrets of its original",
		"The copy's services get the original's secrets, configs and environment variables. They can use them on " +
			"whatever the copy_of block lets them reach.",
		"Replace credentials with secrets and environment in the copy_of block."},
	{CopyNotSealed, Refusal, "A copy is not sealed",
		"A host's packet filter is missing or has failed its test, or a workload can bypass it. Its containers may " +
			"then act as the original, so nothing is started.",
		"Follow the message, and run requeen apply."},
	{CopyFollows, Notice, "A second plan restores the applications of a copy",
		"The first plan of a copy only creates its swarm. The applications can be planned once that swarm exists.",
		"requeen apply shows that plan next, and asks again."},
	{ScriptFailed, Refusal, "The script of a copy has failed",
		"A script in the copy_of block runs in the restored files of its database, before those are moved into place. " +
			"If it fails, or if a value that it has removed is found elsewhere, the files are removed, and no service starts.",
		"Fix the script, and repeat the command."},
	{WALNotReplayed, Refusal, "The WAL of a database could not be replayed",
		"The replay has failed, or has ended before its target. It works on a copy, so the current data is unchanged.",
		"Restore to an earlier time, or name the backup's ID to restore it without WAL."},
	{OtherDataOlder, Hazard, "An application's data is restored from different times",
		"A database gets its stored WAL, or a source comes from another backup than the others. Rows may refer to files " +
			"that are missing.",
		"Check the application afterwards. To restore everything as of one backup, name its ID in -restore."},
	{NewerWALUnused, Hazard, "A restore does not use the newest stored WAL",
		"The database could be restored to a later time than this plan does.",
		"To restore every stored commit, add +wal to the value of -restore. Or name a time."},
	{KeyNotDelivered, Refusal, "The new unlock key was not delivered",
		"The swarm has a new unlock key, but only its running managers know it. If all of them stop now, the swarm " +
			"can't be unlocked.",
		"Print the key now and store it. On a manager: docker swarm unlock-key. Then fix the command or file in " +
			"unlock_key_to, and deliver the same key again: requeen apply"},
	{RepositoryEmptied, Refusal, "The newest backup has disappeared",
		"requeen deletes old backups only while the newest verified backup is complete. That backup existed when " +
			"this step started, so something else is deleting or changing files in the repository.",
		"Find out what is changing the repository, and stop it. Then: requeen plan"},
	{ConstraintDropped, Destructive, "A service loses a placement constraint",
		"The recovered swarm has fewer hosts than before, and none of them meets the constraint. Without the " +
			"constraint, the service runs on the node that receives its data. There may have been a good reason to " +
			"keep the service off that node.",
		"Approve this code, and remove the constraint from the stack file or panel that deploys the service. Or " +
			"declare a host that meets the constraint, and plan again."},
	{DataReplaced, Destructive, "Older data replaces current data",
		"A volume, a directory or a database is reset to its state in the backup, and the services continue without " +
			"its current content. The message says where the current content is kept. Files are set aside in a " +
			"directory next to their original location, until you delete them.",
		"Approve this code, or leave the data out with -exclude. To list afterwards what was set aside: requeen " +
			"status -all"},
	{NoUndo, Destructive, "The restore can't be undone",
		"A restore or rollback first backs up what it replaces, so that one command undoes it. This one can't make " +
			"that backup, or the backup lacks some of what is replaced. The message says why. Replaced files are " +
			"still moved aside on their host.",
		"Fix the cause and plan again. To continue without the undo, approve this code."},
	{DataKept, Notice, "Existing data is kept",
		"When a lost swarm is recovered, requeen restores data only where none exists. Existing data may be newer " +
			"than the backup.",
		"To replace it anyway, restore it by name: requeen plan -restore=ID -only=volume.NAME"},
	{BackupPartial, Refusal, "A backup of selected applications can't be used for this",
		"A backup of selected applications can't restore a whole swarm, everything that is missing, or an " +
			"application that it does not contain. It can only include applications that its backup block covers.",
		"Name the applications: -only=application.NAME. To see them: requeen status"},
	{DataNotFresh, Refusal, "The newest copy of some data is too old",
		"Recent backups could not read the data, and were made without it (on_error = \"continue\"). Or its service " +
			"now runs on another node, and uses a different volume on that node. The newest backup that contains the " +
			"data is kept, regardless of the keep rules.",
		"Check that the data exists and that its node can be reached, so that the next backup includes it. If its " +
			"node is permanently gone, configure the data on another node and restore it there: requeen plan " +
			"-restore=latest -only=volume.NAME"},
	{FilesReplaced, Destructive, "Older files replace current ones",
		"Files are reset to their state in the backup while their application runs. Current files that differ are " +
			"moved to a directory that only root can enter, and that is not backed up. The run prints its path.",
		"Approve this code. To inspect the files first, download them to this machine: requeen backup files"},
	{LinkMoved, Destructive, "A restore writes through a symbolic link that has changed",
		"A symbolic link in the data's path is new, or has a different target than when the backup was made. The " +
			"restore replaces whatever is at the new target, which may be other data, such as a renewed certificate. " +
			"If nothing is at the target, a disk may not be mounted. A run refuses a link that has changed since its " +
			"plan was made.",
		"Leave the data out with -exclude, or point the link back to its old target. If the data has only moved to " +
			"the new location, approve this code."},
	{FileMountedAlone, Hazard, "A container keeps the current file",
		"When a single file is bind-mounted, a running container keeps seeing that file, even after it is replaced " +
			"on the host.",
		"Restart the container after the restore."},
	{FilesUnfit, Refusal, "The files can't be restored",
		"A path that -files names is not in the backup, or individual files can't be restored into the volume or " +
			"directory at the moment. Nothing was changed.",
		"To see which backups contain a file, and under which path: requeen backup find NAME"},
	{DatabaseFiles, Refusal, "Individual database files can't be restored",
		"A database's files are consistent only as a set, and the database must not run while they are replaced.",
		"To restore the whole volume or directory, leave out -files. To download a file to this machine: requeen " +
			"backup files"},
	{OtherMajorVersion, Refusal, "The database's files are of another major version",
		"PostgreSQL starts only on the files of its own major version. The restore would stop a working server, and " +
			"leave one that crashes.",
		"Roll back the whole application, which restores the files together with their image. The plan prints the command."},
	{ReplicaErased, Destructive, "An old master could erase its replica",
		"A Redis or Valkey replica replaces its keys with those of its master, however old they are. The plan brings " +
			"back an outdated or empty member, while a running member follows no running master, or can't be queried.",
		"Make the running replica the master in the stack file, and deploy the stack. If the swarm does not respond, " +
			"copy the replica's volume first. Then approve this code."},
	{OldMemberReturns, Destructive, "An outdated member rejoins its data store",
		"A data store such as etcd or Redis has members on several nodes. One member starts with data from a backup, " +
			"or with no data, while the others have newer data. It may catch up, refuse to start, or roll the others " +
			"back.",
		"Read how to replace a member in the data store's documentation, and then approve this code. If these " +
			"servers are independent of each other, give their services the label io.requeen.store=none, and make a " +
			"backup."},
	{OldCopySetAside, Notice, "An old copy of data is set aside",
		"A move has transferred a service's data to another node. The set-aside step of the cut-over renames the " +
			"copy on the old node, so that no task starts with outdated data.",
		"Nothing is deleted. To see where the copy is afterwards: requeen host cleanup"},
	{KeptForData, Notice, "An old backup is kept for its data",
		"Your keep rules no longer cover this backup, but it is the newest one that contains this volume or " +
			"directory.",
		"Fix what prevents newer backups of this data. If you no longer need the data, name it in keep { forget }."},
	{ReadElsewhere, Notice, "Another backup has this data from a different node",
		"Each node has its own volume of a given name. The copy that is restored was read on one node. An older or " +
			"newer copy was read on another node, where the service may have been running.",
		"To use that backup instead, pass its ID to -restore."},
	{DataLeftBehind, Hazard, "A service may start without its data",
		"A local volume stays on its host, which requeen records as the data's home. If the swarm starts the service " +
			"on another node, the service finds an empty volume or an old copy. As long as it runs on that node, " +
			"every apply and every scheduled run fails.",
		"If a step of the plan causes this, approve it only if the service should start empty. Otherwise move the " +
			"service back, move its data to the new node, or accept the copy that it is using. To see these choices: " +
			"requeen status"},
	{RecordUnusable, Refusal, "The state record can't be used",
		"The state record stores the data's homes, pending checks and approvals in the swarm. It is unreadable, was " +
			"written by a newer release, or can't be written. Or a home can't be recorded for the first time, " +
			"because the backups can't be listed. Backups and recoveries still run, but the command exits 1.",
		"To replace a record that is unreadable or from a newer release: requeen apply -approve=RQ246"},
	{BackupsVanished, Hazard, "Backups have vanished",
		"Backups that an earlier run saw are now missing or destroyed, and requeen did not delete them. New backups " +
			"are still made. No heartbeat is sent until the old backups return, or you accept the loss.",
		"If you did not delete them: requeen explain break-in. To accept the loss: requeen apply -backup " +
			"-approve=RQ189"},
	{NewerBackupUsed, Notice, "An application is restored from a newer backup",
		"An hourly or a quick backup contains this application, and is newer than the last backup of all " +
			"applications. The application's data, images, containers and specs come from that backup. Or a newer " +
			"backup has a suspect swarm state but good copies of data, and only those copies are taken from it.",
		"To restore everything from one backup, name it: -restore=ID"},
	{OlderHoldsData, Notice, "Check which backup is used",
		"Part of the restore does not come from the newest backup. You named an older one, or the newest one is " +
			"missing that part, has a copy that may be damaged, or comes from another branch of the swarm's history. " +
			"The message says which backup is used, and what is not restored.",
		"Check that this is the backup that you want. To use another backup, pass its ID to -restore."},
	{ServiceReplaced, Destructive, "A service goes back to an earlier version",
		"The service exists, but differs from the backup. It is updated to the version in the backup, and its tasks " +
			"restart. The current version is lost, except for what docker service rollback can bring back.",
		"Approve this code, or leave the service out with -exclude=service.NAME."},
	{NotAsItWas, Hazard, "Something can't be restored exactly",
		"Something that the restored object depends on has changed since the backup: a node, a port, a driver, a " +
			"secret, a network, an image or the Docker version. The message has the details. If a part is neither " +
			"restored nor excluded, the run fails, and its last lines show the command to run.",
		"If you need an exact restore, correct the difference before or after the restore. The rest of the restore " +
			"does not depend on it."},
	{ImageReplaced, Destructive, "A tag goes back to an earlier image",
		"The tag was rebuilt or pulled again after the backup. The rollback points it to the image that it named at " +
			"that time. The current image is kept under another tag.",
		"Approve this code, or keep the current image with -exclude=image.NAME."},
	{PanelDiffers, Hazard, "The deployment panel needs a manual change",
		"CapRover, Dokploy and Portainer keep their own record of each application, which requeen does not edit. A " +
			"deployment from that record can undo a rollback, and an application that was deleted in the panel is " +
			"missing from the record.",
		"Correct the panel's record before you save or deploy the application in the panel. For details: requeen " +
			"explain panels"},
	{DependencyStays, Hazard, "An application is rolled back without one that it depends on",
		"A variable or an argument of the application names a service or container of another application on a " +
			"shared network. That application's data is not rolled back, or the application no longer exists.",
		"If the two must match, for example after a schema migration, add the -only flag that the message names."},
	{DatabaseStartsFirst, Notice, "A deployment can corrupt a database",
		"The update order of the database's service is start-first, so two servers write to the same files during " +
			"each deployment.",
		"Set the order to stop-first in the panel or stack file, or: docker service update --update-order stop-first " +
			"NAME"},
	{LeftAsItIs, Hazard, "Part of an application is left unchanged",
		"The plan does not roll back the whole application, or does not back it up first. The message says what is " +
			"left unchanged.",
		"Check that the parts work together. To roll back a whole application: -only=application.NAME"},
	{ImageGone, Refusal, "The image of a service is not available",
		"The image is not in the backup, on the nodes that would run the service, or in its registry. requeen does " +
			"not stop a service that could not start again.",
		"Push the image to its registry again. To include every image in future backups: applications { images = " +
			"\"all\" }"},
	{NotStaged, Refusal, "An image or a network could not be prepared",
		"A restore loads and pulls images and creates networks before it stops an application. This preparation " +
			"failed, so the application was not touched.",
		"Make sure that the image can be pulled or the network can be created, then run the same command again."},
	{SharedPart, Refusal, "Another application uses the same data or image",
		"A rollback changes only the applications that you name. Another application uses a volume, a directory, a " +
			"database or an image tag that the rollback would replace.",
		"Leave the shared part unchanged with -exclude. Or add it to -only, to roll it back for every application " +
			"that uses it."},
	{RollbackUnfinished, Refusal, "An application waits for an interrupted run",
		"A rollback or a restore was interrupted. The application stays stopped, so that one release does not run on " +
			"the data of another.",
		"Run requeen apply on the machine where the interrupted run was started, or the command that the message " +
			"gives."},
	{PartUnfit, Refusal, "An object can't be restored",
		"The backup does not contain the object or was not decrypted, or the swarm has a different object with the " +
			"same name or port. requeen makes none of the requested changes.",
		"Choose a backup that contains the object, resolve the conflict, or leave the object out with -exclude."},
	{NameUnmatched, Refusal, "A name matches nothing",
		"A name in -exclude or -approve is probably mistyped, so requeen changes nothing. Volumes and services go by " +
			"their Docker names, which begin with the name of their stack.",
		"Correct the name, or leave it out. To see what a backup contains: requeen backup show latest -all"},
	{DataStayBehind, Refusal, "A change of nodes would leave data behind",
		"A local volume or directory stays on its node. The service would start without it on another node, or could " +
			"never return to it. The plan therefore changes no node, and apply exits 1.",
		"Add the node blocks that the message prints. They move the data, or restore it on the node that replaces a " +
			"lost one. To start empty instead, run the printed command, which approves RQ188."},
	{ServiceWaits, Refusal, "A service waits for its data",
		"requeen ties the service to the node that has its data, so that it does not start empty. That node is lost, " +
			"or does not accept tasks.",
		"Let that node accept tasks again. If it is permanently gone, add its name to replaces in the block of the " +
			"node that takes its place."},
	{ExcludedDataMissing, Refusal, "Excluded data is missing",
		"-exclude has left data out of a restore, and the data is not in place. Its services stay stopped, and its " +
			"containers are not created, so that no empty copy becomes the latest one. Meanwhile apply exits 1, and " +
			"no backup is deleted. If you start such a service yourself, no backup gets its writes.",
		"Run the printed restore. To start without the data instead: requeen apply -approve=RQ188:volume.NAME"},
	{NotCreated, Refusal, "The swarm can't be created",
		"-create is for a cluster that never had a swarm. Every host must be empty, and every repository must be " +
			"readable and contain no backups of the cluster. cluster.id must not be set, and auto-lock needs " +
			"recovery { unlock_key_to }.",
		"Use -create only with empty hosts and repositories. To recover a swarm or to continue with an existing one, " +
			"leave out -create."},
	{DataUnfit, Refusal, "Data can't be restored",
		"The backup does not contain the data. Or the target node is not in the configuration, can't be reached, or " +
			"can't receive the data. Or the data is one member of a replicated database, which its peers would overwrite. " +
			"The message says which. The plan restores nothing, because services could otherwise start with empty data.",
		"Choose a backup that contains the data, and check that its node is declared and can be reached. Or leave " +
			"the data out with -exclude. If it is missing, its services then stay stopped."},
	{WrittenSince, Destructive, "Newer data is set aside",
		"A service was restarted before its data was restored, for example by docker stack deploy, and started with " +
			"empty data. requeen still restores the data from the backup. What the service has written in the " +
			"meantime is set aside in a neighbouring directory, until you delete it.",
		"Approve this code. To keep the current data instead: requeen apply -exclude=volume.NAME " +
			"-approve=RQ188:volume.NAME. To list afterwards what was set aside: requeen status -all"},
	{RestoreOvertaken, Refusal, "Services run without their restored data",
		"A data restore was interrupted, and its services were restarted before it had finished, for example by " +
			"docker stack deploy. Their current data may be worth more than the backup, so requeen changes nothing " +
			"until you choose.",
		"To restore the backup: requeen plan -restore=ID -only=volume.NAME. To keep the current data: requeen plan " +
			"-exclude=volume.NAME -out now.plan, then requeen apply now.plan"},
	{IncompleteCopy, Refusal, "An incomplete copy would replace data",
		"The backup is damaged, and some of its files are missing from every repository. The volume or directory " +
			"currently contains data, possibly those same files, so requeen left it unchanged.",
		"Use another backup. Or, to restore the remaining files, repeat the command and add RQ296 to -approve."},
	{ClockMayBeAhead, Notice, "The clock may have jumped ahead",
		"According to the clock, no backup was made for an unusually long time. A wrong date would look the same, so " +
			"for 30 days that gap does not count towards the age of older backups. New backups are made as usual.",
		"Check the date on this machine. If it is correct, there is nothing to do. To delete a backup sooner: " +
			"requeen backup remove ID"},
	{OlderCopyUsed, Destructive, "An older copy is restored, without later changes",
		"Part of the restore does not come from the newest backup that lists it, for example because that copy is " +
			"damaged, its database can't start, or its backup may belong to another swarm. The message says why, and " +
			"gives the times of both copies. The newer backup is not changed. Or a database gets its stored WAL only up " +
			"to a part that is damaged or missing. Or an undo lacks the last writes before its restore.",
		"Approve this code. To use the newer copy instead, name its backup: -restore=ID"},
	{DataUsed, Refusal, "The data is in use",
		"A container is using the volume or directory that the restore would replace, and would keep writing to the " +
			"old data. A restore stops the services and containers that its plan names, but never a job or a " +
			"container that was started with --rm.",
		"Stop the container (docker stop NAME), or let the job end. Then: requeen apply"},
	{DataNotRead, Refusal, "Application data could not be read",
		"requeen could not stop the application, or could not read and store all of its data. The services are " +
			"scaled up again. No backup was made.",
		"Fix the cause, then: requeen apply. Or set on_error = \"continue\" for this data."},
	{NoHolder, Refusal, "Volumes and images can't be protected from a prune",
		"Before requeen stops an application, it starts an idle container that keeps docker prune from deleting the " +
			"application's volumes and images. That container did not start, so the step has stopped nothing.",
		"Check that requeen reaches the node, and that Docker can start containers there. Then repeat the command."},
	{ServicesNotResumed, Refusal, "Services are still scaled to 0",
		"requeen scaled the services down to read their data, and could not scale them up again. The label " +
			"io.requeen.scale records each service's previous scale.",
		"To scale them up again: requeen apply. Or by hand, with the N that docker service inspect shows in " +
			"io.requeen.scale: docker service scale SERVICE=N, then docker service update --label-rm " +
			"io.requeen.scale SERVICE"},
	{CommandAfterFailed, Refusal, "A service did not restart, or an after command failed",
		"The data was read or restored, and every service was scaled up again. But the after command failed, or a " +
			"service has no running tasks. All other steps were done.",
		"To see why a service does not run: docker service ps NAME. Perhaps its image was removed and can't be " +
			"pulled again. If the after command failed, correct it, and run it by hand if needed. If the backup is " +
			"good enough without it, set on_error = \"continue\" for its data."},
	{NoClusterLock, Refusal, "requeen could not get the cluster's lock",
		"The lock is stored in the swarm, and no manager accepted it, or no manager responds any more. Without the " +
			"lock, two concurrent runs could stop two managers.",
		"Check that the managers answer. On one of them: docker node ls. Then: requeen apply"},
	{ApprovalLapsed, Refusal, "An interrupted run needs a new approval",
		"The run was interrupted before it replaced or destroyed anything. requeen can't know whether you still want " +
			"it to continue.",
		"To continue the run, approve its plan again: requeen apply -approve=CODE. To abandon it: requeen abandon"},
	{NotGivenUp, Refusal, "The run can't be abandoned",
		"The run has already replaced something, or was interrupted while it was moving data. Stopping now would " +
			"leave a host half changed.",
		"To finish it: requeen plan, then requeen apply"},
	{ConfigurationDiffer, Refusal, "The configuration has changed since the plan",
		"The files or variables differ from those that the plan was made with.",
		"Check out the reviewed revision, or make a new plan: requeen plan"},
}
