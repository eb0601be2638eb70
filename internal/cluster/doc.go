// Package cluster joins a configuration with an observation, and derives the facts that plans and reports decide by.
//
// [Join] returns a [Cluster], which consists of these parts. Each depends only on parts above it:
//
//   - [Membership] matches the declared nodes to hosts and to entries in the swarm's node list.
//   - [BackupHistory] finds backups, and the copies of data in them. Package restorepoint chooses among those.
//   - [DurabilityRules] decides which data are disposable.
//   - [Recoveries] reconstructs interrupted recoveries and the swarm's epochs.
//   - [RaftLogs] compares the logs on the managers' disks.
//   - [Quorum] has the voters, the leader and the swarm's condition.
//   - [Drift] lists the differences between the swarm and the configuration.
//   - [Workloads] looks up services, containers and their applications.
//   - [DataHomes] finds the nodes that hold each service's current data.
//   - [Sources] resolves what the backup blocks take, and whether it can be read.
//   - [Locator] finds where the data in a backup belong now, and whether they are still there.
//   - [DueBackups] decides which backups are due.
//   - [MoveResolver] works out what a declared move affects.
//
// A question that the configuration or the observation answers alone is a function of that value, such as
// [RecoveryRules] or [PendingRestores]. What a single entry or host says about itself is a method in package state,
// because the packages that observe and change hosts know no configuration.
//
// The package is pure: it uses no clock, file or network, and plans no steps. What can't be determined is unknown,
// never absent.
package cluster
