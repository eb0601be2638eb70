// Package rules groups the side-effect-free decision logic that planning and applying share.
//
//   - health decides whether services and containers are healthy, and tracks the checks that runs have left pending.
//   - outcome decides whether an apply succeeds, from a forecast or from an observation.
//   - restored decides whether a database has the rows of the backup that was restored.
//   - forecast predicts where each service and container runs after some steps, and with which data.
//   - placement asks swarmkit whether a node can run a task.
//   - verdict decides whether backups protect each application. It also detects lost rows and files, decides when a
//     notification is due, and chooses the next drill.
//   - protection summarises the settings of a backup block, and decides which changes weaken its protection.
//   - retention implements the keep rules.
//   - keeping finds the backups that stay in spite of those rules, and chooses the backup to copy.
//   - stale compares a saved plan with a new observation.
//   - review decides whether the approval of one plan covers another.
//   - census detects backups that have vanished from a repository.
//   - specdiff compares two specs, for "backup diff" and after a restore. world/swarmobjects chooses their fields.
package rules
