// Package report groups the packages that assess a cluster with the help of the planner.
//
//   - status computes the findings of "requeen status", and decides what "requeen host cleanup" may delete.
//   - loss implements "requeen status -if-lost": it asks rules/forecast and the planner what losing hosts would cost.
//   - advice asks the planner about each restore that a message recommends, and explains the refused ones.
package report
