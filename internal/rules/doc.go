// Package rules has the pure decisions that the planner and the applier share.
//
//   - health is the one judge of services and containers, and knows what a run owes them.
//   - outcome decides whether an apply succeeds, from a forecast or from an observation.
//   - forecast says where each service and container runs after some steps, and with which data.
//   - placement asks swarmkit whether a node can take a task.
//   - verdict says whether an application is protected: lost rows and files, when a message is due, whose drill is next.
//   - protection has the settings that protect a backup block, and which change of each is less protection.
//   - retention has the keep rules. plan/keeping has the backups that stay in spite of them.
//   - review decides whether the approval of one plan covers another.
//   - census finds backups that have vanished.
//   - specdiff compares two specs, for backup diff and after a restore. world/swarmobjects chooses their fields.
package rules
