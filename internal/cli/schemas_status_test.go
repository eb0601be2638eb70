package cli

import "maps"

const statusAbout = "What requeen status -json prints: how the cluster and its backups stand, and what to do about each problem. With -watch there is one object a line. Within a format_version fields may be added: a reader skips what it does not know. No secret is in it."

// statusWords describe the fields of a status.
var statusWords = map[string]string{
	"status.Report.FormatVersion": "The version of this form", "status.Report.Cluster": "The label of the cluster block",
	"status.Report.Verdict": "The judgement in one word, from which the exit status is made", "status.Report.Condition": "The cluster's condition",
	"status.Report.Quorum": "How many managers vote, are up and are needed", "status.Report.Leader": "The name of the manager that leads; absent where none was found",
	"status.Report.Nodes": "The declared nodes, managers first, then by name", "status.Report.Backups": "The backup blocks, by name",
	"status.Report.Repositories": "The repository blocks", "status.Report.Unfinished": "Runs that were begun on this machine and are not finished",
	"status.Report.UnlockKeyKnown":  "Whether a manager tells the unlock key, or the configuration has it",
	"status.Report.AutolockUnknown": "Whether autolock is false only because no manager could be looked at; absent where it is known",
	"status.Report.Findings":        "What is wrong, could not be checked, or is worth to know: causes of others first, then by severity",
	"status.Report.UndecidedUntil":  "Until when the loss of the quorum can't be judged; absent where nothing has to be waited for",

	"status.Run.Running": "Whether a process on this machine is at work on it",
	"status.Run.Digest":  "The digest of the plan that runs", "status.Run.Dir": "Where its journal is", "status.Run.BeganAt": "When it began, UTC",

	"cluster.NodeState.NodeID": "The swarm's ID of the node; absent without an entry",
	"cluster.NodeState.Name":   "The node's name in the configuration", "cluster.NodeState.Role": "The role that is declared: manager or worker",
	"cluster.NodeState.Address": "The address that is declared", "cluster.NodeState.State": "What the node was found to be",
	"cluster.NodeState.MatchedBy":    "How its entry in the swarm's list was found: node ID, address or hostname; absent without an entry",
	"cluster.NodeState.Reachability": "reachable, unreachable or unknown, as the swarm's list has it; of managers only",
	"cluster.NodeState.Status":       "ready, down, unknown or disconnected, as the swarm's list has it",

	"status.Node.Fine": "Whether no problem is about it", "status.Node.ClockSkewSeconds": "How far its clock is ahead of this machine's; below zero where it is behind",
	"status.Node.DiskFree": "What is free on the file system where a copy is made", "status.Node.DiskTotal": "The size of that file system",
	"status.Node.StartsAtBoot": "systemd's word for whether the engine starts with the host: enabled, disabled or masked",
	"status.Node.Holds":        "Files that keep the engine from starting", "status.Node.SetAsides": "Directories that were set aside on the host",
	"status.Node.Runs": "The runs that are left or at work on the host", "status.Node.Looked": "Whether the host could be looked at",

	"status.Backup.Name": "The label of the backup block", "status.Backup.MaxAgeSeconds": "How old the newest backup may be",
	"status.Backup.Looked": "Whether the repository could be looked at", "status.Backup.Due": "Whether a backup is due",
	"status.Backup.NewestID": "The ID of the newest backup that counts; absent where none does", "status.Backup.TakenAt": "When it was taken, UTC",
	"status.Backup.UploadedAt": "When it was stored, UTC", "status.Backup.Verified": "How far it was verified", "status.Backup.VerifiedAt": "When that was last proved, UTC",
	"status.Backup.BootedAt": "When a backup of the block last came back whole in a drill, UTC", "status.Backup.BootSeconds": "How long that drill took, from the backup to a swarm",
	"status.Backup.Stored": "How many backups of this block are in the repository", "status.Backup.NoUse": "How many of them are damaged or suspect",
	"status.Backup.Bytes": "The size of the newest", "status.Backup.InClear": "Whether the newest is not encrypted",

	"status.Copy.Looked": "Whether the repository could be looked at", "status.Copy.Holds": "Whether it has the newest backup that counts",
	"status.Copy.Stored": "How many backups of this block are in the repository", "status.Copy.NoUse": "How many of them are damaged or suspect",

	"status.Source.Name": "What is backed up: swarm, volume.NAME or directory.NAME", "status.Source.TakenAt": "When that backup was taken, UTC",
	"status.Source.Late": "Whether no backup younger than the block's max_age holds it",

	"status.Repository.URL": "Where it is, without credentials", "status.Repository.Looked": "Whether it could be looked at",
	"status.Repository.Lock": "Who holds its lock; absent where nobody does",

	"status.Finding.Code":     "The RQ code, which the page of codes explains; absent where there is none",
	"status.Finding.Severity": "What it does to the verdict", "status.Finding.Node": "The node that it is about; absent where it is about no single one",

	"status.Schedule.Node": "The node whose host has it", "status.Schedule.Timer": "systemd's word for its timer: active, inactive or failed",
	"status.Schedule.LastEndedAt": "When the last run ended, UTC", "status.Schedule.LastOK": "Whether the last run went well",
	"status.Schedule.LastSeconds": "How long the last run took",

	"status.Aside.Recovery": "The recovery that put it there; absent where nothing tells", "status.Aside.Why": "The reason why it may go, or is kept",
	"status.Aside.Backup": "The backup that makes it superfluous, or would once it was opened", "status.Aside.Remedy": "What makes a kept one superfluous",
	"status.Holder.Why": "The reason why it may go, or is kept", "status.Holder.Remedy": "What makes a kept one superfluous",
}

func init() { maps.Copy(fieldWords, statusWords) }

const ifLostAbout = "What the loss of each node, each zone and all hosts would cost. Within a format_version fields may be added: a reader skips what it does not know. No secret is in it."
