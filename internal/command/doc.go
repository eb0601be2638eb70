// Package command implements requeen's commands on top of the plan and apply packages. Their flags and help are in
// package cli. Rules and file formats belong in lower packages, next to their subject: schema reads and rewrites
// configuration files, and repository reads backups.
//
//   - operation implements plan and apply. Its subpackages are the stages that the other commands also use: the
//     workspace, observation, planning, approval, execution and the check of the applications.
//   - backup implements backup list, show, find, diff, rows, files, dump, get, import, copy, pin, remove and verify.
//   - catalog resolves the backup ID argument of those commands.
//   - ci decides what a CI job does: the comment on a pull request, approvals, requests and manual runs.
//   - cleanup implements host cleanup.
//   - drill runs a test restore and decides its result; world/host creates its sandbox.
//   - initialize builds the configuration that init writes, and initialize/pipeline the files of init -ci.
//   - move runs a move to new nodes, and the return to the old ones.
//   - notify runs hooks and sends heartbeats and notifications; rules/verdict decides when.
//   - schedule implements backup run, including its retries and the preflight check of a new schedule.
//   - status observes the cluster for status, and prints the findings of report/status.
package command
