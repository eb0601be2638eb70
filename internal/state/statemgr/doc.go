// Package statemgr reads and writes the state record, in which requeen keeps the facts about a swarm that it can't
// observe: which nodes hold each service's current data, pending checks, and approvals.
//
// The record is one label of the swarm, and each manager has a copy on its disk. Refresh selects the current version
// for an observation, and Manager writes the next one. README.md describes the format.
//
// To store something new, add a field to Record, and copy it to state.Swarm in Refresh. The format version stays the
// same, because every release preserves the fields that it does not know. migrate.go converts old stored forms, so that
// other packages see only today's.
package statemgr
