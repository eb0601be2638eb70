// Package report has the judgements that read a plan, or ask the planner.
//
//   - status has the findings of status, and what host cleanup may delete.
//   - loss finds out what each loss of hosts would cost.
package report
