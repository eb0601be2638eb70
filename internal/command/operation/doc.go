// Package operation implements plan, apply, and the commands around them, as stages that pass values:
//
//	open the workspace → finish an interrupted run → observe → plan → approve → execute → check → report
//
// Commands.Apply in apply.go shows that sequence, and exit_status.go decides how it ends. Package interrupt describes what
// Ctrl-C does.
//
// Each stage is a subpackage, which imports only those listed above it:
//
//   - asked compares an interrupted run with the current request.
//   - workspace holds what lasts for a command: the options, the configuration, connections and caches.
//   - interrupt handles Ctrl-C, and locking takes locks and waits for them.
//   - schedulespec computes what a schedule needs on its host.
//   - observation observes the cluster, and returns a Knowledge.
//   - assessment judges how well the applications are protected after a backup.
//   - approval asks the user, and validates the values of -approve.
//   - planning turns a Request into a plan.
//   - recording writes the state record.
//   - execution runs one plan, and returns a Run. A Progress collects the runs of a command.
//   - healthcheck waits for the applications, and returns the findings on them.
//   - summary prints a command's last lines.
//   - workflow composes those stages into the sequences that apply, backup runs and moves share.
//
// No stage knows the command line, decides which steps are needed (package plan), or runs a step (package apply).
package operation
