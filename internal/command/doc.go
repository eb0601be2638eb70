// Package command has the course and the words of each command. Their flags and help are in cli. A rule or an edit lies
// lower, with its subject: schema reads and rewrites configuration files, and repository reads backups.
//
//   - operation is plan and apply. Its subpackages are the stages that the other commands also use: the workspace,
//     observing, planning, approval, execution and the check of the applications.
//   - backup is backup list, show, find, diff, rows, files, dump, get, import, copy, pin, remove and verify.
//   - catalog resolves the ID argument of those.
//   - ci decides what a CI job does: the comment on a pull request, approvals, requests and manual runs.
//   - cleanup is host cleanup.
//   - drill has the course and the verdict of a test restore; world/host makes its sandbox.
//   - initialize makes the configuration that init writes, and initialize/pipeline the files of init -ci.
//   - move has the order of a move and of its return.
//   - notify sends hooks, heartbeats and messages; rules/verdict decides when.
//   - schedule is backup run: waiting, skipping, the rehearsal, and the values that a schedule takes along.
//   - status observes for status, and writes the findings of report/status.
package command
