// Package report has the judgements that read a plan, or ask the planner.
//
//   - status has the findings of status, and what host cleanup may delete.
//   - loss is status -if-lost: it chooses the losses, and asks rules/forecast and the planner what each would cost.
//   - advice asks the planner about each restore command in a message, and replaces those that it refuses.
package report
