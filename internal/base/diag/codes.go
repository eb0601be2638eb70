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
	BackupUnread          = "RQ171"
	FirstUseOnRoot        = "RQ172"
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
	NoSuchService         = "RQ260"
	FilesUnfit            = "RQ286"
	DatabaseFiles         = "RQ287"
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
	KeyNotDelivered       = "RQ414"
	RepositoryEmptied     = "RQ420"
	DataUsed              = "RQ421"
	DataNotRead           = "RQ430"
	ServicesNotResumed    = "RQ431"
	CommandAfterFailed    = "RQ450"
	NoClusterLock         = "RQ456"
	ApprovalLapsed        = "RQ440"
	NotGivenUp            = "RQ441"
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
	{SingleManager, Hazard, "The swarm has only one manager", "It has one now, or after a step of the plan. Nothing can be deployed while that manager is down, as in a backup that stops it. If its host dies, only the backups are left.", "Run three managers, each in its own zone. Until then, make backups when nobody deploys."},
	{TasksOnManager, Hazard, "Containers on a node are stopped", "They stop when Docker there is stopped, or when the node leaves the swarm. The swarm starts their tasks elsewhere, or there afterwards. After a backup requeen restarts containers outside the swarm, if the host has the docker program, and systemd units that need Docker. Containers started with --rm do not come back.", "Drain managers (availability \"drain\"), so that they run no other work. Or make backups without stopping Docker. In the backup block: swarm { consistency = \"live\" }"},
	{NoSpareManager, Hazard, "No other manager may fail meanwhile", "While this manager is down, or until the next one has joined, there are just enough managers for a quorum. If one more fails, the control plane stops until one is back.", "Run five managers if you make backups often, or make them at quiet times."},
	{PlaintextBackup, Hazard, "The backup is not encrypted", "Anyone who can read the repository gets the cluster's CA key, its secrets and its join tokens.", "Set recipients in the repository block and remove plaintext."},
	{SuspectBackup, Hazard, "A backup is suspect", "Its swarm was created at another time, its raft position went back, another version of the swarm has made backups beside it, it holds far fewer services or nodes than the backup before, a check found it damaged, or it failed a test restore (drill). requeen does not count it as a recent backup, and it replaces no older backup. Its good copies of data are still restored, unless it may be of another swarm or has gone back.", "Look at it: requeen backup show. If it failed a drill, make a new one: requeen apply -backup. If you emptied the swarm on purpose, confirm that once: requeen apply -backup -approve=RQ106"},
	{UnlockKeyElsewhere, Hazard, "The backup does not contain the unlock key", "The swarm is auto-locked. Without the current unlock key this backup can't be restored.", "Keep the unlock key together with the key of the backups. To print it, on a manager: docker swarm unlock-key. The backup's manifest has its fingerprint."},
	{RebootWhileLocked, Hazard, "A reboot during the backup leaves the manager locked", "While Docker is stopped, only a running systemd unit on the host knows the unlock key. If the host loses power in that time, the manager comes back locked.", "If that happens: requeen apply. Or on that manager: docker swarm unlock"},
	{BackupFromFuture, Hazard, "A backup has a date in the future", "Its time is later than this machine's clock allows. So requeen can't tell its age and does not count it as a recent backup.", "Correct the clocks (NTP) here and on the managers."},
	{NeverOpened, Notice, "The backups have not been test-decrypted", "Nobody has checked lately that you still have the key (identity) that decrypts them, or the identity here fits none of the recipients.", "Set identity in the repository block, then: requeen backup verify"},
	{UndeclaredManager, Hazard, "A manager is not in the configuration", "It counts for the quorum, but requeen can't check its host, use it or stop it. Where the declared managers are only workers, the swarm may be running with other managers, and a restore would make a second swarm.", "Add a node block for it, or demote it and remove it from the swarm."},
	{BackupDamaged, Hazard, "A backup is damaged", "A file of the backup is missing or has changed since it was stored, or the backup lacks a part that every manager needs to start.", "Don't rely on it. Find out what changed the repository."},
	{UndeclaredNode, Notice, "A node is not in the configuration", "It runs tasks, but has no node block. requeen leaves it as it is.", "Add a node block for it. Or set cluster.prune_nodes, and a plan removes such nodes from the swarm."},
	{BackupNotSigned, Hazard, "A backup does not have the required signature", "The backup has no signature that fits the repository's verify_key, or it has none while other backups there are signed. Anyone who can write to the repository could have put it there, with a swarm of their own in it. With a verify_key, requeen never restores or copies it, does not count it as a recent backup, and deletes no other backup because of it.", "If it was signed with an earlier key, add that key to verify_key. If it is older than verify_key, it counts again while verify_key is not set. Otherwise find out who writes to the repository."},
	{IdentityOnNode, Hazard, "The key of the backups is on a node", "The key (identity) that decrypts the backups is on a machine of the swarm. If you lose that machine, you may lose the key too. Anyone who breaks into it gets both.", "Keep a copy of the key outside the swarm. Then run requeen from another machine, or add a recipient whose key is stored elsewhere."},
	{UnlockKeyNowhere, Hazard, "The unlock key is not stored anywhere else", "The swarm is auto-locked. As far as requeen can tell, only the running managers know the unlock key. If all of them stop, the swarm can't be unlocked and no backup can be restored.", "Store the unlock key now. To print it, on a manager: docker swarm unlock-key. Then set cluster.unlock_key, for instance to env(\"UNLOCK_KEY\"), or unlock_key_escrow = true in the backup block."},
	{StateReplaced, Destructive, "A new cluster replaces the old one", "The quorum is lost for good. One manager becomes the whole swarm, with a new state that lists no other manager. Its old state is set aside, not deleted. requeen stops every other manager that it can reach.", "The plan compares the managers that are left and says what you would lose with each. Check that, then approve."},
	{ManagerUnfenced, Destructive, "A manager may still be running", "requeen can't reach it, so it can't stop it. If it still runs together with other old managers, they form a second swarm with the same ID. Changes made there are lost when they meet the new swarm.", "Make sure that it is off and stays off, or bring it back. Then add it to recovery { assume_dead } or approve this code."},
	{WritesMayBeLost, Destructive, "Confirmed changes may be lost", "A change is confirmed once a majority of the managers has it. requeen could read too few managers to be sure that the chosen one has all changes. Or its log is damaged, and what follows the damage is lost.", "If the message names other managers, make them readable. The disk is enough, even of a host that will not run again. Or accept the loss and approve this code."},
	{SurvivorBehind, Destructive, "A backup is newer than the remaining managers", "A verified backup of this swarm has changes that the best remaining manager does not have. Or a manager has only the state from before an earlier recovery.", "Compare them. To use the backup instead: requeen plan -restore=ID. Or allow restore and remove force_new_cluster in recovery.allow."},
	{NotOpenedYet, Hazard, "The backup has not been decrypted yet", "This machine has no key (identity) for the backup, or no unlock key for an auto-locked swarm. So requeen finds out only during apply if the backup can be used, before it changes any host.", "Plan on a machine that has the key and the unlock key. Or check the backup there first: requeen backup verify"},
	{StateGoesBack, Destructive, "The swarm goes back to an earlier state", "Everything that was created, changed or removed after the backup is undone: services, secrets, configs, and nodes that joined since.", "Check the age of the backup, then approve."},
	{NoSharedLock, Hazard, "No shared lock protects this run", "No manager answers and no repository can be reached, or `-lock=false` was set. Only locks on the hosts themselves keep a second run away. A recovery then stores no safety copy.", "Make sure that nobody else runs requeen for this cluster."},
	{UnlockKeyKept, Hazard, "The old unlock key stays valid", "Anyone who had the unlock key before the recovery, or has it from a backup, can still unlock managers.", "Add recovery { unlock_key_to } with a command, or with a file if a repository has recipients, and plan again. Or change the key afterwards and keep what it prints. On a manager: docker swarm unlock-key --rotate"},
	{UnlockKeyToFetch, Hazard, "The new unlock key is not stored anywhere yet", "Auto-lock is turned on. Only the running managers know the new unlock key. If all of them stop, the swarm can't be unlocked, and backups made from then on can't be restored.", "Add recovery { unlock_key_to } with a command, or with a file if a repository has recipients, and plan again. Or print the key right after this step and keep it with the key of the backups. On a manager: docker swarm unlock-key"},
	{AutolockOff, Hazard, "Managers start without an unlock key", "Auto-lock is turned off. From then on, the key to the raft log, with every secret in it, is stored unencrypted on each manager's disk. A manager that is locked now still needs the old unlock key once.", "Make sure that the managers' disks are protected in another way. Keep the old unlock key for the backups that were made with it."},
	{ContainersEnd, Hazard, "Containers are stopped", "Nodes stop and remove every container that the new cluster does not know. Where Docker is stopped, everything on that host stops. The swarm restarts the services that it still has.", "Check which containers stop. For the whole list, see recovery.containers: requeen show -json. Save what exists only in those containers."},
	{VolumesKept, Hazard, "Anonymous volumes are kept", "When a node removes a container, it also deletes the container's unnamed volumes. To keep them, requeen first creates a container that uses them and never runs (requeen-RECOVERY-CONTAINER, label io.requeen.recovery).", "After the recovery, requeen status lists these containers and volumes. To delete the containers and keep the volumes: requeen host cleanup"},
	{WorkRepeats, Hazard, "Jobs may run again, updates resume", "The restored state has jobs that had not completed, services that had stopped, or updates that were in progress. They continue from there, whatever happened since. A job that is restored by itself runs again.", "Make sure that running them twice does no harm. Stop what must not run as soon as the swarm answers."},
	{SharedMounts, Destructive, "Two containers may write to the same storage", "A node can't be reached, but it may still run. The swarm starts its tasks on other nodes. If they use storage that both nodes can reach, two containers may write to it at once.", "Make sure that the node is off, or cut it off from the storage. Then approve. Adding it to assume_dead does not approve this."},
	{ContainersUnknown, Hazard, "requeen can't tell which containers stop", "It could not read the tasks of the state that is restored, or the containers on a host.", "Make them readable, then plan again. A backup needs its key (identity) and the unlock key; a host needs a connection and a running Docker."},
	{ZoneLosesQuorum, Hazard, "If one zone fails, the quorum is lost", "Too many managers are in the same zone (labels.zone). If that zone fails, the other managers are no majority and the control plane stops. If some managers have no zone, requeen can't tell.", "Spread the managers over three zones: 1-1-1 for three, 2-2-1 for five, 3-2-2 for seven."},
	{EntryRemoved, Hazard, "A node is removed by force", "Its entry and its certificates become invalid. If the host still runs, it is no longer in the swarm, but its containers keep running until Docker there leaves the swarm.", "If it should come back, type on it: docker swarm leave --force. Then add a node block for it, and the next plan lets it join under a new ID."},
	{TicksAreEngines, Hazard, "Docker ignores the swarm's tick settings", "Each manager uses the heartbeat and election ticks from its own Docker configuration. If the swarm's settings differ, Docker only logs a warning.", "Set swarm-raft-heartbeat-tick and swarm-raft-election-tick in daemon.json on every manager to the values in the configuration. Then restart Docker on one manager at a time."},
	{ImplausibleTerm, Notice, "A backup has an impossible raft term", "A new cluster needs a higher raft term than the old swarm ever had, or old managers could continue beside it. The term in this manifest is higher than elections could make it, so requeen ignores it. Somebody may have edited the manifest.", "Check who can write to the repository. The restore continues without it."},
	{NodesReadmitted, Hazard, "Removed nodes get access again", "These nodes were removed from the swarm after the backup. The restored swarm does not know that. Anyone who has such a host, or its disk, has a node of the swarm again.", "After the restore, lock them out. On a manager, for each of them: docker node rm --force NODE. Then: docker swarm ca --rotate"},
	{MachineIDShared, Notice, "Hosts have the same machine ID", "They were cloned from one image together with its /etc/machine-id. requeen can still tell them apart; other software, such as DHCP servers, may not.", "On all of them but one, when a reboot is possible: rm /etc/machine-id; systemd-machine-id-setup; reboot"},
	{SwarmEnds, Destructive, "Another swarm is shut down", "The hosts are in another swarm than the one in the backup, and that swarm may be healthy. Its state is set aside on its managers, and everything that it runs stops.", "Make sure that it was created by mistake (docker swarm init over the old swarm), and that the hosts don't belong to another cluster. Then approve."},
	{EngineFileLost, Destructive, "Docker starts without a damaged database", "Docker fails on one of its own databases. requeen renames the file, and Docker makes an empty one. The plan says what was in it.", "If you have a good copy of the file, put it in its place and plan again. Otherwise approve this code."},
	{LargeSnapshot, Destructive, "A new manager may not get the snapshot in time", "The quorum depends on the new manager at once, and the swarm commits nothing until it has the leader's snapshot. If the link is too slow for that, the transfer starts again and again, and only a new cluster gets the swarm back to one manager.", "Check that the link between the managers is fast enough, then approve. Or remove the configs and secrets that you don't need, and wait for the next snapshot."},
	{EngineDiffers, Hazard, "A node joins with another Docker", "Its release differs from a manager's. A swarm works with mixed releases, but an older engine may lack what a service uses, and can't restore a backup that a newer one has made.", "Install the same release on all hosts, unless you are upgrading them."},
	{NotMoved, Destructive, "Something does not move", "A move takes what the backup holds. The new side starts without the data and containers that the message names.", "To take them along, let the backup hold them. Otherwise approve this code."},
	{MoveLoses, Destructive, "The interrupted cut-over goes on without some data", "The new side has not got all data, or has taken writes that the old side lacks.", "If you can do without them, approve this code. To return to the old side: requeen abandon"},
	{HostUnfit, Refusal, "The host can't take the old one's place", "Its Docker gives containers other user IDs, or keeps its data elsewhere than a mount expects. Or a published port is taken there, or it lacks an address that the cluster block names.", "Set what the message says, then plan again."},
	{HostDiffers, Destructive, "A new host changes addresses", "The swarm's traffic would take another network than before, such as the internet. Or containers would get other addresses.", "Set what the message says. If you want the change, approve this code."},
	{VolumeInTheWay, Hazard, "The new node has a volume of that name", "No running container uses it. The cut-over moves its files aside, and deletes nothing.", "If you need those files, copy them first."},
	{MoveUnfit, Refusal, "The move can't be made", "Writes would be lost, or the new side is not ready. Nothing was stopped.", "Do what the message says, then: requeen plan -cut-over"},
	{MoveUnfinished, Refusal, "The swarm is in a move", "A cut-over is at work or was interrupted, or the applications have left this swarm. No other plan runs on it, and no backup is made.", "If no cut-over is at work, finish it with requeen apply -cut-over, or return to the old side: requeen abandon"},
	{PastUnreadable, Refusal, "A repository can't be read as it was", "-as-of takes a time for an S3 bucket that keeps versions, or a snapshot's path for a directory or an SFTP server. The key must be allowed to list and read versions, and a backup must have existed then.", "Correct -as-of as the message says. To see which time requeen suggests: requeen backup list"},
	{OldVersions, Hazard, "Lost backups are in the bucket's old versions", "Backups were deleted or overwritten. The bucket keeps their old versions until those expire.", "Add -as-of with the time that the message names: requeen backup list -as-of TIME"},
	{MoveFailed, Refusal, "The cut-over has failed", "The message says why, and which side runs now.", "Fix the cause, then: requeen apply -cut-over. To return to the old side: requeen abandon"},
	{BackupsRemoved, Hazard, "Backups are deleted", "Your keep rules no longer cover them. Deleted backups can't be recovered. The newest verified backup always stays.", "Check the list of backups. To keep more of them, raise a number in the keep block and plan again."},
	{ServicesStop, Hazard, "Services are down while their data is read", "requeen scales the services that use a volume or directory to 0, reads the data, and scales them up again. During that time, each service has its old scale in the label io.requeen.scale. Docker remembers only one earlier version of a service, so docker service rollback does nothing useful after the backup.", "Run the backup at a quiet time. Or declare a before command that makes a consistent copy of the data, and remove quiesce. To go back to an earlier release after a backup, deploy that release again."},
	{SourcesDamaged, Notice, "Stored data are damaged", "A file that incremental backups share is missing or has changed. The sources that need it are marked in every backup. The rest of those backups is good, and a restore reads all that it can. The next backup uploads the node's data anew.", "Check the storage's disk. After a break-in, -as-of reads a bucket's old versions or a NAS's snapshots until they expire: requeen explain break-in. To see the marks: requeen backup list"},
	{DataWhileWritten, Notice, "Data is read while it may change", "Applications may write while the data is read, or did so in the backup that is restored: neither quiesce nor a before command is configured, or somebody started a service meanwhile. A database restored from such a copy may be damaged.", "List the services that use the data in quiesce, or declare a before command that makes a consistent copy. If nothing writes to the data, there is nothing to do."},
	{BackupsDeletable, Notice, "Backups may not survive a break-in", "Whoever breaks into the schedule's host gets its credentials. Backups survive that in an S3 bucket with versions, if these credentials can't delete a version. A directory or an SFTP server needs snapshots, which requeen can't see. Google's and Azure's storages are not probed.", "On a NAS, turn on daily snapshots that the server's login can't delete. For an S3 bucket, see the steps: requeen backup policy -help"},
	{GlobalStops, Hazard, "A global service stops on every node", "A global service can't be scaled down. While its data is read, requeen stops it on all nodes, even on nodes whose data is not read.", "If the service must not stop everywhere, use a before command instead."},
	{DataLeftOut, Hazard, "The backup is made without some data", "The data can't be read, and on_error = \"continue\" allows a backup without it. The backup's manifest says so.", "Fix what the message names. If you want no backup without this data, set on_error = \"fail\"."},
	{DataNotHeld, Hazard, "The backup does not contain all configured data", "The volume or directory was added to the configuration after the backup, or could not be read then (on_error = \"continue\"), or this is the backup at the end of a recovery, which has the swarm only. Services that use the data start without it, although an older backup may have it.", "Restore the data from the backup that the message names, or find one with requeen backup list. Then: requeen plan -restore=ID -only=volume.NAME"},
	{DataUnprotected, Notice, "Application data are in no backup", "Services or containers use volumes, files or images that no backup block takes, or that are new since the last backup. If their host is lost, they are lost with it.", "To back up all of them, add this line to the backup block: applications {}"},
	{DataShrunk, Hazard, "Data are not those of the last good backup", "Most files of a volume or directory are gone. Or its database, or a table that only grew, is as good as empty. Or its database can't start, or is another one. The new copy is suspect: it pushes out no good copy, and -restore=latest with -only passes it over.", "If the data are lost, restore the backup that the alarm names. If it was on purpose: requeen apply -backup -approve=RQ191:volume.NAME"},
	{DataChanged, Hazard, "Data have changed, perhaps on purpose", "A table or a source has lost most of its content, an application is gone, or rows can no longer be counted. That is reported once, and is no alarm. The backup from before stays for 30 days.", "If it was not on purpose, restore the backup that the message names."},
	{DatabasePaused, Hazard, "A database is paused for its copy", "Its container is paused while its files are copied on its host, for a few seconds a gigabyte. Connections stay open, and requests are answered afterwards.", "Run the backup at a quiet time."},
	{DrillFailed, Hazard, "An application did not come back in its drill", "It was started from a backup, in isolation. A part was missing, or its database did not start, or it was proved before and has now failed twice. It is at risk until a drill proves it.", "To see its log, and to prove it after a fix and a new backup: requeen backup drill -only=application.NAME"},
	{DatabaseLacks, Hazard, "A database comes back without some of its parts", "No copy of a running PostgreSQL has the rows of its unlogged tables, and a base backup has neither its replication slots nor a link to a separate WAL directory: the WAL is restored into the data directory. A restored database also lacks the passwords that were set after its backup.", "Fill those tables and set those passwords again. A restored standby gets its slot back; set up other consumers anew. To keep such rows in future backups, use ALTER TABLE … SET LOGGED, or add a database block."},
	{StoreUnsupported, Hazard, "A store may not come back from its files", "Its image is that of a store whose manual does not allow such a copy. The files are stored all the same.", "Back it up by its own means too, as the hazard says."},
	{IncludeUnmatched, Hazard, "include names no application", "A pattern in the include of an applications block matches no stack, Compose project, service or container. That block takes nothing for it.", "Correct the name in include, or remove it. To see the applications: requeen status"},
	{OtherSwarmStores, Hazard, "Another copy of this swarm stores backups here", "A swarm with the same ID has made a backup on hosts that are not in this configuration. After a trial of a recovery that is expected. Both swarms go on making backups, and neither deletes the other's.", "If the other swarm is the real one, use its configuration, and switch these hosts off."},
	{DatabaseHomeless, Hazard, "A database keeps its files in its container", "They are in no volume, or in the anonymous volumes of a service with several tasks. No backup can take them, and they are lost with the container, as at the next deployment. The image of PostgreSQL 18 needs its volume at /var/lib/postgresql, not at /var/lib/postgresql/data.", "Dump the database, mount a named volume at its data directory, and load the dump. If it is to start empty, give its service the label io.requeen.backup=false."},
	{ServiceWontRun, Hazard, "A service can't run", "It lacks its image, a path that it mounts, its data, or a node that fulfils its placement constraints. Or it crashes, its restart policy starts no other task, or its update is paused.", "Fix what the message names. To see the swarm's own reason, on a manager: docker service ps --no-trunc NAME"},
	{ServiceAdapted, Hazard, "A service is changed so that it can run", "A placement constraint named a host that was replaced, the tag of an image has moved or its digest did not survive the restore, or restored data need a named volume in place of an anonymous one. Or the service had ended, its update was stuck, or its database comes from an older backup. requeen changes the service in the swarm. It can't change the file or the panel that deploys it.", "Make the same change where the service is deployed from, or the next deployment undoes it."},
	{ContainersNotRestored, Hazard, "Containers outside the swarm do not come back", "Their volumes and files are restored. The containers themselves are not in the backup: they were left out or removed, or an earlier release made it.", "Start them again as you did the first time, for instance: docker compose up -d"},
	{OtherArchitecture, Hazard, "An image is for another architecture", "The backup has the image as it ran on the old host. The new host has another kind of processor, on which it does not start.", "Use a host of the old architecture, or build the image again on the new one."},
	{NodeNotChecked, Notice, "A node's application data were not checked", "requeen can't reach the node, or the configuration does not declare it with a connection. It may have volumes, files and images that no backup holds.", "If the node is declared, give it a connection and make its host reachable. If it is not: requeen node add"},
	{ApplicationsNotBack, Refusal, "Not all applications are back", "A source, an image or a container of an application could not be restored, and the run continued with the other applications. The application stays stopped, unless it ran before and nothing of it was changed.", "Fix each cause, then type the command in its line"},
	{DataMayNotFit, Notice, "A volume may not fit on its node", "The node has too little disk space for a volume of an application that is down. The run checks again before it fetches the volume. If the volume does not fit, its application stays stopped, and the others come back.", "Free space on the node, before or after this run. Then: requeen apply"},
	{ServicesDown, Refusal, "Not all services run", "requeen has stopped, moved, tied or restored a service or a container, in this run or an earlier one, and it has not been as that plan said since. Every apply fails until it is, or until you give it up.", "Fix what the message names. If the service then stays pending, update it with --force. To check again: requeen status"},
	{SourcesFailed, Refusal, "Some application data are not in the backup", "The backup was made with everything else. The last good copy of what is missing stays.", "Fix what the message names, then: requeen apply -backup. To do without a source, add its name to exclude in the applications block."},
	{ServicesAtRest, Hazard, "Services are still scaled to 0", "An interrupted run scaled them down to read their data. Each service has its old scale in the label io.requeen.scale.", "To scale them up again: requeen apply"},
	{ContainersPaused, Hazard, "Containers may be paused", "A volume or directory that changes while it is read is read again, with the containers that mount it paused. Only what has changed is read then. Connections stay open, and requests are answered afterwards.", "To bound the pause, set pause_max in the applications block. To never pause for files, set consistency = \"live\" there."},
	{ScheduleStray, Hazard, "A schedule may run on a host that is not in the configuration", "The schedule on that host made a backup, but the host no longer has a node block, so requeen can't check it. Its timer may still run with the old configuration and delete backups by the old keep rules. The keys that were stored there are still there. This is reported for 48 hours after that backup, or for max_age if that is longer. It ends earlier once a node replaces the host or the swarm is recovered, unless the swarm still sees the host.", "If the host is gone or only has a new name, this ends by itself. If another node has taken its place, name the host in that node's replaces. If the host still runs, remove the schedule there with the command in the message."},
	{RecoveryLeft, Notice, "An interrupted recovery left something behind", "A recovery stopped before it replaced anything. Either it left a directory beside the swarm directory, with the whole cluster unencrypted, or it still keeps Docker stopped on a host.", "To clean up: requeen abandon"},
	{BackupUnread, Hazard, "A backup can't be read now", "The storage did not return the backup's manifest: it was busy, refused access, or has moved the file to cold storage. The backup may be fine. requeen does not count it and does not delete it.", "Do what the message says, then try again. If a lifecycle rule moves backups to cold storage, exclude manifest.json from it."},
	{ScheduleForeign, Destructive, "A schedule that stores elsewhere ends", "The schedule on that host stores in another repository, or its backup block is not in this configuration. It may belong to another directory, such as that of an earlier requeen init. After this plan it makes no more backups. Those that it has made stay.", "To keep that schedule, use the directory that installed it, or give this cluster block another name. To end it: requeen apply -approve=RQ175"},
	{FirstUseOnRoot, Hazard, "A new repository is on the root file system", "This file:// repository is empty, and its directory is on the root file system of this machine. If a disk or a share belongs there, it is not mounted, and backups would fill the machine's own disk.", "If a disk or a share belongs there, mount it and plan again. Otherwise there is nothing to do."},
	{NoConditionalWrites, Hazard, "A repository can't provide a lock", "Its storage does not support conditional writes, which requeen needs for the lock. It can still store backups. The lock in the swarm still keeps other runs of this cluster waiting.", "Nothing to do for backups. The page Storages lists the storages that support the lock."},
	{BackupsRetained, Notice, "A retention policy prevents a deletion", "The storage does not yet allow the deletion of backups that your keep rules no longer cover, or of what an interrupted backup has left.", "Nothing to do. The first plan after that time deletes them."},
	{QuorumWouldBeLost, Refusal, "The quorum would be lost", "Too few managers would be left. If one more were stopped or demoted, the control plane would stop.", "Bring the missing managers back first, or add another one. Then plan again."},
	{NoCandidate, Refusal, "No manager can be used for the backup", "requeen needs a healthy manager in the configuration that it can reach. For a backup that stops it, that must not be the leader.", "Fix what the message names for one of the managers, then plan again."},
	{NoRoom, Refusal, "Too little disk space on a host", "A file system has too few free bytes or inodes: the one with Docker's data root, the one where a backup is written first, or the one that data is restored to. A full disk stops a manager, and can damage its raft log.", "Free some space there. For a backup, you can also choose another manager in swarm { from }. To see what requeen has set aside: requeen host cleanup"},
	{ClockSkew, Refusal, "The clocks differ too much", "Certificates, the age of backups and the lock need clocks that agree within five minutes. requeen status reports a smaller difference, too.", "Correct the clocks (NTP), then plan again."},
	{NoUnlockKey, Refusal, "The unlock key is missing or wrong", "The swarm is auto-locked, or was when the backup was made. A stopped manager needs the current unlock key, and a backup the key of its time. requeen has none, or another one.", "Set cluster.unlock_key, for instance to env(\"UNLOCK_KEY\")."},
	{LiveRestore, Refusal, "live-restore prevents swarm mode", "Docker on that host is configured with live-restore, which does not work together with swarm mode. In a swarm it fails at its next start.", "Remove live-restore from daemon.json on that host."},
	{WrongCluster, Refusal, "The host belongs to another swarm", "Its swarm ID is not the one of this cluster, or it has become another node since the plan. The address may be wrong, or somebody ran docker swarm init or join there.", "Correct the node's address or connection, or set cluster.id."},
	{OneMachineTwice, Refusal, "Two nodes are the same machine", "Two node blocks lead to the same machine ID, so one of the addresses is wrong.", "Correct the address or connection of one of them."},
	{NotHealthy, Refusal, "The swarm is not healthy enough", "No manager with a working control plane answers, too few managers are up, or a recovery can't go on by itself. The message says which, and what has to wait: a backup, a restore, a join or the recovery.", "Do what the message says. To see the state of the swarm: requeen status. To see how to recover it: requeen plan"},
	{RepositoryUnusable, Refusal, "The repository can't be used", "requeen can't list it, read from it, write to it or encrypt for its recipients. So it can't tell if a backup is due, or can't store, copy or delete one.", "Fix what the message names, then plan again."},
	{HelperMissing, Refusal, "requeen can't run on this host", "requeen copies its program to the host, but has none that runs there. That for the host's architecture is missing or of another version, or it needs a newer C library.", "Put requeen-linux-ARCH of the same version beside requeen, such as requeen-linux-arm64. The packages and archives bring it."},
	{TwoClusters, Refusal, "requeen found two swarm IDs", "The hosts or the backups of this cluster, or a backup that you import, belong to more than one swarm.", "Set cluster.id to the right one, and correct or remove the others."},
	{AmbiguousNode, Refusal, "requeen can't identify a node", "More than one entry in the swarm could be this node, for instance after a reinstallation under the same name.", "Remove the old entry. On a manager: docker node demote, then docker node rm"},
	{LeaderNamed, Refusal, "The chosen manager is the leader", "The backup's swarm block names the manager that is the leader now. Stopping the leader leaves the swarm without a control plane for 10 to 20 s. Stopping another manager does not.", "Set from = \"follower\", or name another manager. Or make another manager the leader first (docker node demote and promote, one manager at a time)."},
	{NodeIDTwice, Refusal, "Two machines have the same node ID", "Somebody copied a swarm directory from one machine to another, as by cloning it. A node ID may exist only once. If only one of the machines is in the configuration, the sign is that the swarm lists the node under another hostname or address. Another address alone can also come from NAT.", "Find out which machine is the right one. On the other, stop Docker and move its swarm directory aside."},
	{RunInProgress, Refusal, "Another run is active", "It may have stopped a manager. Stopping a second one could lose the quorum.", "Wait until it has finished, or run requeen apply on the machine where it was started. Then plan again."},
	{LeftoverStuck, Refusal, "An interrupted run can't be cleaned up now", "A host or a service is in a state in which requeen can neither finish nor remove the run safely. For instance, a service waits for the node that has its data, and that node takes no tasks.", "Fix what the message names, then plan again."},
	{NodeDiffers, Refusal, "A node differs from the configuration", "Its role, availability, labels or address differ, or it takes no part in the swarm. requeen status reports every such difference. A plan reports those that none of its steps changes, and says why; other steps are planned as usual.", "Do what the plan says, or change the configuration to match."},
	{SwarmDiffers, Refusal, "The swarm differs from the configuration", "Auto-lock or a setting of the cluster block differs. requeen status reports every such difference. A plan reports those that none of its steps changes, and says why; other steps are planned as usual.", "Do what the plan says, or change the configuration to match."},
	{NodeUndeclared, Refusal, "A node is not in the configuration", "cluster.prune_nodes is set, but no step of this plan removes this node; the message says why.", "Add a node block for it, or do what the plan says."},
	{Undecided, Refusal, "requeen can't tell yet if the quorum is lost", "No leader can be seen. That may pass: an election can take two minutes, and a network problem can end.", "Nothing to do: requeen plan waits as long as needed. Or bring the named managers back."},
	{NotAllowed, Refusal, "The configuration does not allow this recovery", "requeen uses only the kinds of recovery that recovery { allow } lists. Without that block, it only starts Docker and unlocks managers.", "Add the missing word to recovery { allow }, have that reviewed, then plan again."},
	{NothingToRecover, Refusal, "There is nothing to recover from", "No host has any swarm state, and no repository has a verified backup of this cluster.", "Don't create a new swarm yet. Look for other disks, copies of the swarm directory and other repositories first. If this cluster never had a swarm: requeen plan -create"},
	{ManagerGone, Refusal, "A manager is gone", "Its host can't be reached or has no Docker, so it can't be brought back. The swarm has fewer managers than configured.", "Bring the host back. Or make another node a manager in the configuration, and the next plan lets it join."},
	{BackupUnfit, Refusal, "The backup can't be restored", "It does not exist, can't be read or decrypted, is damaged, or is from another cluster or a worker. Or latest is ambiguous, because the backups are from several branches of the swarm. Or the host can't take it: it can't be reached, its Docker can't start, or its Docker is older than the backup's.", "Choose another backup, or another manager. recovery { restore_onto } names the manager for every restore. For one restore: requeen plan -restore=ID -onto=NODE"},
	{LockNeeded, Refusal, "This step needs the lock", "Steps that store, copy or delete backups, or change the nodes or objects of the swarm, need the lock, but -lock=false turns it off. Without it, two runs at once could stop or demote two managers.", "Run it without -lock=false. To recover a swarm without the lock: requeen plan -lock=false, then apply that plan."},
	{ManagersFirst, Refusal, "Missing managers come first", "requeen demotes a running manager only if enough other managers are up. Until then it replaces the missing one.", "Bring the missing managers back, or configure fewer managers. Then plan again."},
	{PortClosed, Refusal, "The leader can't connect to a node's swarm port", "Managers connect to each other at TCP port 2377, or at that of cluster.listen_addr. A worker that is promoted behind a closed port does not become a manager, and stops running tasks.", "Open the port on that node for the other managers, in its firewall and in that of your provider. Then run: requeen apply"},
	{Stalled, Refusal, "The swarm commits no writes", "It has a leader and answers questions, but the leader's log does not get to a manager that the quorum needs. Most often the snapshot is too large for the link. Nothing can be deployed, and failed tasks are not replaced.", "Fix the link between the managers, and the swarm continues by itself. To see the way back to one manager: requeen plan"},
	{NoSignKey, Refusal, "requeen can't sign backups here", "The repository has a verify_key, but the private key for it is missing. An unsigned backup would not count, so requeen makes none.", "Set sign_key in the repository block to the file that requeen backup keygen wrote (mode 0600), or to the key itself from env() or a sensitive variable."},
	{RecoveryTargeted, Refusal, "A recovery can't be limited with -target", "Its steps depend on each other. Running only some of them could leave the cluster without a quorum, or with two.", "Plan without -target. To limit what a recovery may do, use recovery { allow }."},
	{DataRootUnknown, Refusal, "requeen can't find Docker's data directory", "Docker is stopped or not in a swarm, and requeen can't be sure that its data is gone. The swarm state may be intact in another directory or on a disk that is not mounted. So requeen does not replace it.", "If nothing was lost on that host, start Docker there: requeen then finds the directory itself. Otherwise set engine { data_root } in the node block."},
	{PruneWaits, Refusal, "No backups are deleted now", "The swarm has problems, is being recovered, or another run is active. Any backup may be needed.", "Recover the swarm first (requeen plan), then prune again."},
	{BackupNotCopied, Refusal, "A backup can't be copied to another repository", "Another file has the same ID there, or the backup can't be decrypted or signed for that repository. A backup counts only when all its repositories have it.", "Fix what the message names, then plan again. If the copy there is damaged, move it away by hand, and the next plan makes a new one."},
	{ScheduleUnplaced, Refusal, "A schedule can't be installed or changed", "Its host can't be checked or does not know the schedule's time zone, or something that the schedule needs is missing on this machine.", "Bring the host back, or name another node in schedule { on }. Then plan again."},
	{ScheduleWaits, Refusal, "Schedules are not changed now", "A recovery has not finished on the schedule's host or has not brought the swarm back, not all data are back, or the run takes no lock.", "Finish the recovery (requeen plan, requeen apply), or give it up (requeen abandon). Then plan again."},
	{RepositoryElsewhere, Refusal, "The repository's directory is missing or empty", "This file:// repository had backups before, has them on the host of a schedule, or this machine has a disk or a share there that is not mounted. requeen lists and stores nothing there, because a new backup would end up on the machine's own disk.", "Mount the disk or the share, then try again. To start an empty repository on purpose, create its directory and an empty file .requeen in it."},
	{FreshnessUnknown, Refusal, "requeen can't tell if a backup is due", "The storage did not return the manifest of a backup that may be recent enough. requeen stops a manager only if a new backup is needed.", "Do what the message says, then plan again. To make a new backup anyway: requeen plan -backup"},
	{SuspectWaits, Refusal, "Confirm or replace a suspect backup", "The newest backup is suspect. The swarm still has the same number of services, so a new backup might be suspect too.", "If the backup failed a drill, make a new one: requeen apply -backup. If services are missing, deploy them again, and the next backup counts. If you removed them on purpose, confirm that once: requeen apply -backup -approve=RQ106"},
	{ScheduleUnrehearsed, Refusal, "A schedule has not passed its rehearsal", "requeen apply tries a schedule on its host when it installs it. The host must see the same repository, write to it, and log in to the nodes that its runs need. The schedule stays installed. If its host sees another repository, its runs store nothing.", "Run requeen apply. It repeats the rehearsal, and says what to fix."},
	{ScheduleDiffers, Refusal, "The installed backup settings differ from the configuration",
		"The schedule, the retention or the alerts that were last applied are not the declared ones. Somebody may have applied another branch.",
		"See the changes with requeen plan, and install them with requeen apply."},
	{NoSuchService, Refusal, "A service in the backup block does not exist", "The data should be read while this service is down, or by a command in it. But the swarm has no service with this name, or it is a job.", "Correct quiesce or service in the backup block. To list the names: docker service ls"},
	{DataUnusable, Refusal, "Data can't be read for the backup", "A volume, directory or database does not exist, has a driver that requeen can't read, or waits for an interrupted restore. Or its host can't be reached or is not ready. So no backup is made: it would look complete, but would not be.", "Fix what the message names. Or set on_error = \"continue\" for this data, and the backup is made without it and says so."},
	{ResticMissing, Refusal, "restic is missing", "Incremental backups, and restores from them, need restic 0.14 or later on the machine where requeen runs and on the hosts with the data. A host without it gets a copy of that machine's program, if that runs there.", "Install restic on the machine that the message names. On the machine where requeen runs, RQ_RESTIC can name the program instead."},
	{HostUnreachable, Hazard, "A host can't be reached", "There is no ssh connection, the login was refused, or the connection was lost. So requeen does not know the state of this host. It may still be running.", "Check the address, the network and the ssh configuration."},
	{HostKeyUnknown, Hazard, "A host key is unknown", "ssh has no key for this host, and requeen never accepts an unknown key.", "Check the host's key in another way. Then connect once with the ssh command that the message prints."},
	{HostKeyChanged, Hazard, "A host key has changed", "The host was reinstalled, or it is another machine.", "Find out why the key changed. Then replace it with the command that the message prints."},
	{NotRoot, Hazard, "No root access on a host", "requeen needs root to read the swarm directory and to stop Docker.", "Connect as root, or set become = \"sudo\" with a NOPASSWD rule."},
	{EngineUnanswered, Hazard, "Docker does not answer", "The host can be reached, but Docker is not running, has crashed, did not answer in time, or listens where requeen can't ask it.", "On that host: systemctl status docker"},
	{DiskUnread, Hazard, "A swarm directory can't be read", "requeen can't tell if this host has the swarm's state, or can't read its node certificate or raft log.", "Check Docker's data directory and the mounts on that host. If a disk is gone for good, remove its line from /etc/fstab there, then: systemctl daemon-reload"},
	{HostIncomplete, Hazard, "A host lacks needed programs", "requeen needs sh, coreutils, tar and systemd 236 or newer on every host, and a login shell that runs commands.", "Install what is missing."},
	{JumpHostFails, Hazard, "A jump host fails", "The jump host or ProxyCommand that leads to this host is down, refuses the login, has an unknown key, or does not forward. The host itself may be running, so requeen does not take it for dead, even if assume_dead names it.", "Fix the jump host, or name another in the ssh configuration. If the host is gone for good too, set connection { none = true } in its node block, and name it in recovery { assume_dead }."},
	{UnfinishedRun, Notice, "An earlier run did not finish", "It left a journal here or files on a host. If the message says that it is still active, wait for it.", "To finish it or clean it up: requeen apply"},
	{StorageAway, Refusal, "The storage is away", "The repository's storage stopped answering during a run. requeen waits five minutes for it, and 50 seconds while no manager answers. Then the run starts nothing more.", "Check the storage and the network. Then continue: requeen apply"},
	{LockHeld, Refusal, "Another run holds the lock", "Only one run at a time may change a cluster. A run that has lost its lock stops.", "Wait until that run has finished. If its machine is gone for good, use the number in the message: requeen force-unlock NUMBER"},
	{PlanStale, Refusal, "The plan is out of date", "Something has changed since the plan was made.", "Make a new plan: requeen plan"},
	{PlanAltered, Refusal, "The plan file was changed", "Its digest does not match its content.", "Never edit a plan file. Make a new plan: requeen plan"},
	{NotApproved, Refusal, "A destructive step is not approved", "Destructive steps run only after you approve them.", "Approve the whole plan with -digest, or single codes with -approve=CODE."},
	{ManagerLeftLocked, Refusal, "A manager is locked", "Docker runs there, but is not in the swarm until it gets the unlock key.", "To unlock it: requeen apply. Or on that manager: docker swarm unlock"},
	{BackupUnreadable, Refusal, "The new copy can't be read", "requeen checked the copy and could not read it, so it stored nothing.", "Check the reason in the message. To make a new copy: requeen apply"},
	{RunTokenRefused, Refusal, "A newer run has taken over", "Another run took over the lock and has already worked on this host.", "Make a new plan: requeen plan"},
	{ManagerAnswers, Refusal, "A manager that was believed dead answers", "A new cluster would throw out every old manager that it can reach, even a running majority with newer changes. So requeen did not create it.", "If that manager is in the configuration, plan again: with it back, the quorum may be back too. To move to other hosts, declare the old and the new nodes, with replaces, and use requeen apply -cut-over. For a trial, keep each new host from reaching the old manager (ip route add unreachable ADDRESS). Then run requeen apply again."},
	{PlanExpired, Refusal, "The plan has expired", "A plan that destroys something, or brings back what was deleted, is valid only for a short time, because the situation may have changed.", "Make a new plan and review it: requeen plan"},
	{NotRestored, Refusal, "The recovered swarm is incomplete", "Something from the backup or the old state is missing in the new swarm.", "Compare what the message names with the backup: requeen backup show. The old state is still on the host, set aside."},
	{CheckFailed, Refusal, "A check after the recovery failed", "The swarm answers, but a command in recovery.verify failed. The swarm stays as it is.", "Fix what the command reports, then run requeen apply: it continues with that command. If the command itself is wrong, correct recovery.verify first; apply then closes this run and plans the rest."},
	{KeyNotDelivered, Refusal, "The new unlock key was not delivered", "The swarm has a new unlock key, but only its running managers know it. If all of them stop now, the swarm can't be unlocked.", "Print the key now and keep it. On a manager: docker swarm unlock-key. Then fix what the message names and deliver the same key again: requeen apply"},
	{RepositoryEmptied, Refusal, "The newest backup has disappeared", "requeen deletes old backups only while the newest verified one is complete. It was there when this step started, so something else deletes or changes files in the repository.", "Find out what does that and stop it. Then: requeen plan"},
	{ConstraintDropped, Destructive, "A service loses a placement constraint", "The recovered swarm has fewer hosts than before, and none of them fulfils the constraint. Without it the service runs, on the node that gets its data. The constraint may have kept the service from that node for a reason.", "Approve it, and remove the constraint where the service is deployed from. Or declare a host that fulfils it, and plan again."},
	{DataReplaced, Destructive, "Older data replaces current data", "A volume, a directory or a database goes back to what it was in the backup, and the services continue without its current content. The message says where that stays: files are moved to a directory beside their place, until you delete them.", "Approve it, or leave the data out with -exclude. To list afterwards what was set aside: requeen status -all"},
	{DataKept, Notice, "Existing data is kept", "If a lost swarm is restored, data is restored only where there is none. Existing data may be newer than the backup.", "To replace it anyway, restore it by name: requeen plan -restore=ID -only=volume.NAME"},
	{BackupPartial, Refusal, "A backup of some applications does not serve", "Such a backup can't restore a whole swarm, all that is missing, or another application. It can only be made of applications that its block takes.", "Name the applications: -only=application.NAME. To see them: requeen status"},
	{DataNotFresh, Refusal, "The newest copy of some data is too old", "The data could not be read lately, so backups are made without it (on_error = \"continue\"). Or its service now runs on another node, with another volume there. The newest backup with this data stays, whatever the keep rules say.", "Fix what the message names, and the next plan reads the data. If its node is gone for good, configure the data on another node and restore it there: requeen plan -restore=latest -only=volume.NAME"},
	{FilesReplaced, Destructive, "Older files replace current ones", "Files go back to what they were in the backup while their application runs. Those that differ are moved to a directory that only root can enter, and that no backup holds. The run says where.", "Approve it. To look at the files first, get them onto this machine: requeen backup files"},
	{LinkMoved, Destructive, "A restore writes through a link that has moved", "A symbolic link on the way to the data leads elsewhere than when the backup was made, or is new. The restore replaces what lies there now, which may be other data, such as a renewed certificate. If nothing lies there, a disk may not be mounted. A run refuses a link that has moved since its plan.", "Leave the data out with -exclude, or point the link back. If the data have only moved to the new place, approve it."},
	{FileMountedAlone, Hazard, "A container keeps the current file", "A file that is mounted alone stays the same for a running container, whatever takes its name on the host.", "Start the container again after the restore."},
	{FilesUnfit, Refusal, "The files can't be put back", "The backup lacks a path that -files names, or the volume or directory can't take single files now. Nothing was changed.", "To see which backups hold a file, and under which path: requeen backup find NAME"},
	{DatabaseFiles, Refusal, "Single files of a database are not put back", "A database's files fit only with each other, and it must not run while they are replaced.", "Restore the whole volume or directory: leave out -files. To get a file onto this machine: requeen backup files"},
	{ReplicaErased, Destructive, "An old master could erase its replica", "A replica of Redis or Valkey drops its keys for those of its master, however old. An old or empty member is to return, and a living member follows no living master, or can't be asked.", "Make the living replica the master in the stack's file, and deploy that. If no swarm answers, copy the replica's volume first. Then approve this code."},
	{OldMemberReturns, Destructive, "An old member returns to its store", "A store such as etcd or Redis has members on several nodes. One of them gets the data of a backup, or none, while the others have newer data. It may catch up, refuse to start, or take the others back.", "Read in the store's manual how a member is replaced, and then approve this code. If these servers are not one store, give their services the label io.requeen.store=none, and make a backup."},
	{OldCopySetAside, Notice, "An old copy of data is set aside", "A move has taken a service's data to another node. The set-aside step of its cut-over renames the copy on the old node, so that no task starts on outdated data.", "Nothing is deleted. To see where the copy is afterwards: requeen host cleanup"},
	{KeptForData, Notice, "An old backup is kept for its data", "Your keep rules no longer cover this backup, but it is the newest with this volume or directory.", "Fix what prevents newer backups of this data. If you no longer need the data, name it in keep { forget }."},
	{ReadElsewhere, Notice, "Another backup has the data of another node", "Each node has its own volume of a name. The copy that is restored was read on one node. An older or newer one was read on another node, where the service may have worked.", "To use that one instead, name its ID in -restore."},
	{DataLeftBehind, Hazard, "A service may start without its data", "A local volume stays on its host, which requeen records as its home. If the swarm starts the service on another node, the service finds an empty volume or an old copy there. While it runs so, every apply and scheduled run fails.", "If a step of the plan does that, approve it only to start empty. Otherwise send the service back, bring its data to it, or accept the copy that it has. To see these choices: requeen status"},
	{RecordUnusable, Refusal, "The state record can't be used", "The swarm's record of the data's homes, pending checks and approvals is unreadable, is from a newer release, or can't be written. Or a first home can't be recorded, because the backups can't be listed. Backups and recoveries still run, but the command exits 1.", "Follow the message. To replace an unreadable or newer record: requeen apply -approve=RQ246"},
	{BackupsVanished, Hazard, "Backups have vanished", "An earlier run saw backups that are now gone or destroyed, and requeen did not remove them. New backups are made. No heartbeat is sent until the old ones are back, or you accept the loss.", "If you did not delete them: requeen explain break-in. To accept the loss: requeen apply -backup -approve=RQ189"},
	{NewerBackupUsed, Notice, "An application comes from a newer backup", "An hourly or a quick backup holds this application, and is newer than the last backup of all applications. Its data, images, containers and specs come from there. Or a newer backup has a suspect swarm state and good copies of data, and only those come from there.", "To take everything from one backup, name it: -restore=ID"},
	{OlderHoldsData, Notice, "Check which backup is used", "A part does not come from the newest backup. You named an older one, or the newest one lacks a part, has a copy that may be damaged, or is from another branch of the swarm. The message says which backup is used, and what is not restored.", "Check that this is the backup that you want. To use another backup, name its ID in -restore."},
	{ServiceReplaced, Destructive, "A service goes back to an earlier version", "The service exists, but differs from the backup. It is updated to the version in the backup, and its tasks restart. The current version is lost, except for what docker service rollback can bring back.", "Approve it, or leave it out with -exclude=service.NAME."},
	{NotAsItWas, Hazard, "Something can't be restored exactly", "Something that the restored object needs has changed since the backup: a node, a port, a driver, a secret, a network, an image or the Docker version. The message has the details. If a part is not back and was not excluded, the run fails, and its last lines say what to type.", "If you need it as it was, correct it before or after the restore. Nothing else waits for that."},
	{ImageReplaced, Destructive, "A tag goes back to an earlier image", "The tag was built or pulled again since the backup. The rollback gives it to the image of that time. The current image stays under another tag.", "Approve it, or keep the current image with -exclude=image.NAME."},
	{PanelDiffers, Hazard, "Something is left to do in the panel", "CapRover, Dokploy and Portainer keep their own record of each application, which requeen does not edit. A deployment from that record can undo a rollback, and a deleted application is not in it.", "Do what the message says before you save or deploy the application in the panel. For more: requeen help panels"},
	{DependencyStays, Hazard, "An application goes back without one that it uses", "A variable or an argument of the application names a service or container of another one, on a common network. That one has data which stay as they are, or it is gone.", "If the two must match, as after a migration, add the -only flag that the message names."},
	{DatabaseStartsFirst, Notice, "A deployment can ruin a database", "The update order of its service is start-first. During each deployment two servers then write to the same files.", "Set the order to stop-first in the panel or stack file, or: docker service update --update-order stop-first NAME"},
	{LeftAsItIs, Hazard, "A part of an application stays as it is", "The plan does not take all of the application back, or makes no backup of it first. The message says what stays.", "Check that the parts work together. To take all of an application back: -only=application.NAME"},
	{ImageGone, Refusal, "Nobody has the image of a service", "The backup does not hold the image, the nodes that would run the service lack it, and so does its registry. requeen does not stop a service that could not start again.", "Push the image to its registry again. For later backups to hold every image: applications { images = \"all\" }"},
	{NotStaged, Refusal, "An image or a network could not be prepared", "A restore loads and pulls images and makes networks before it stops an application. That has failed, so the application was not touched.", "Fix what the message names, then run the same command again."},
	{SharedPart, Refusal, "Another application uses the same data or image", "A rollback changes only the applications that you name. Another one uses a volume, a directory, a database or an image tag that it would replace.", "Leave that part as it is with -exclude. Or add it to -only, to take it back for all who use it."},
	{RollbackUnfinished, Refusal, "An application waits for an interrupted run", "A rollback or a restore was interrupted. The application stays stopped, so that no release runs on the data of another one.", "Run requeen apply on the machine where it began, or the command that the message gives."},
	{PartUnfit, Refusal, "An object can't be restored", "The backup does not contain it or was not opened, or the swarm has a different object with the same name or port. requeen changes nothing of what you asked for.", "Do what the message says, or leave the object out with -exclude."},
	{NameUnmatched, Refusal, "A name matches nothing", "A name in -exclude or -approve is probably mistyped, so requeen changes nothing. Volumes and services have their names in Docker, which begin with that of their stack.", "Correct the name, or leave it out. To see what a backup holds: requeen backup show latest -all"},
	{DataStayBehind, Refusal, "A change of nodes would leave data behind", "A local volume or directory stays on its node. The service would start without it on another node, or could never return to it. So the plan changes no node, and apply exits 1.", "Write the node blocks that the message prints: they move the data, or restore them on a lost node's successor. To start empty instead, plan with the -exclude that it prints, and approve RQ188."},
	{ServiceWaits, Refusal, "A service waits for its data", "requeen keeps the service for the node that has its data, so that it does not start empty. That node is lost, or takes no tasks.", "Let that node take tasks again. If it is gone for good, name it in replaces of the node that takes its place."},
	{NotCreated, Refusal, "No swarm is created", "-create is for a cluster that never had a swarm. Every host must be empty, and every repository readable and without backups of the cluster. cluster.id must not be set, and auto-lock needs recovery { unlock_key_to }.", "Fix what the message names. To recover a swarm or to continue with one, leave out -create."},
	{DataUnfit, Refusal, "Data can't be restored", "The backup does not contain it. Or its target is not in the configuration, can't be reached, or can't take it. The message says which. Services could start with empty data, so a plan restores nothing.", "Do what the message says. Or leave the data out with -exclude; its services then start without it."},
	{WrittenSince, Destructive, "Newer data is set aside", "A service was started again before its data was restored, for instance by docker stack deploy, and began with empty data. requeen still restores the backup's data. What the service has written meanwhile is moved to a directory beside it and stays there until you delete it.", "Approve it. To keep the current data instead: requeen plan -exclude=volume.NAME -out now.plan, then requeen apply now.plan. To list afterwards what was set aside: requeen status -all"},
	{RestoreOvertaken, Refusal, "Services run without their restored data", "A data restore was interrupted, and its services were started again before it had finished, for instance by docker stack deploy. Their current data may be worth more than the backup, so requeen changes nothing until you choose.", "To restore the backup: requeen plan -restore=ID -only=volume.NAME. To keep the current data: requeen plan -exclude=volume.NAME -out now.plan, then requeen apply now.plan"},
	{IncompleteCopy, Refusal, "An incomplete copy would replace data", "The backup is damaged, and no repository has some of the files. The volume or directory holds data now, perhaps these very files. It was left as it is.", "Use another backup. Or restore the other files: repeat the command, with RQ296 among the codes of -approve."},
	{ClockMayBeAhead, Notice, "The clock may have jumped ahead", "By the clock, no backup was made for an unusually long time. A wrong date looks the same. So for 30 days that time does not count towards the age of older backups. New backups are made as usual.", "Check the date on this machine. If it is right, nothing needs doing. To delete a backup sooner: requeen backup remove ID"},
	{OlderCopyUsed, Destructive, "An older copy lacks later work", "A part does not come from the newest backup that lists it, for example because that copy is damaged, its database can't start, or its backup may be of another swarm. The message says why, and gives the times of both copies. The newer backup is not changed.", "Approve it. To use the newer copy instead, name its backup: -restore=ID"},
	{DataUsed, Refusal, "The data is in use", "A container uses the volume or directory that should be replaced. It would continue to write to the old data. A restore stops the services and containers that its plan names, but no job and no container that was started with --rm.", "Stop the container (docker stop NAME), or let the job end. Then: requeen apply"},
	{DataNotRead, Refusal, "Application data could not be read", "requeen could not stop the application, or could not read and store all of its data. The services are scaled up again. No backup was made.", "Fix what the message names, then: requeen apply. Or set on_error = \"continue\" for this data."},
	{ServicesNotResumed, Refusal, "Services are still scaled to 0", "requeen scaled them down to read their data and could not scale them up again. Each service has its old scale in the label io.requeen.scale.", "To scale them up again: requeen apply. Or by hand, with the N that docker service inspect shows in io.requeen.scale: docker service scale SERVICE=N, then docker service update --label-rm io.requeen.scale SERVICE"},
	{CommandAfterFailed, Refusal, "Something did not restart", "The data was read or restored, and every service was scaled up again. But the after command failed, or a service has no running tasks. All other steps were done.", "To see why a service does not run: docker service ps NAME. Perhaps its image was removed and can't be pulled again. If the after command failed, correct it, and run it by hand if needed. If the backup is good enough without it, set on_error = \"continue\" for its data."},
	{NoClusterLock, Refusal, "requeen could not get the cluster's lock", "The lock is stored in the swarm, and no manager accepted it, or none answers any more. Without it, two runs at once could stop two managers.", "Check that the managers answer. On one of them: docker node ls. Then: requeen apply"},
	{ApprovalLapsed, Refusal, "An interrupted run needs a new approval", "The run was interrupted before it replaced or destroyed anything. requeen can't know if you still want that.", "To continue it, approve its plan again: requeen apply -approve=CODE. To give it up: requeen abandon"},
	{NotGivenUp, Refusal, "The run can't be given up", "It has already replaced something, or was interrupted while it moved data. Stopping here would leave a host half changed.", "To finish it: requeen plan, then requeen apply"},
	{ConfigurationDiffer, Refusal, "The configuration has changed since the plan", "The files or variables differ from those that the plan was made with.", "Check out the reviewed revision, or make a new plan: requeen plan"},
}
