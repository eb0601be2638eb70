// Package forecast works out where each service and container runs before and after some changes of a swarm, and with
// which data.
//
// A World begins with an observation (Observed), or with the services that a recovery brings back (Recovered). Follow
// plays a plan's steps through it, and Restart the stop of an engine. The swarm chooses among the nodes that fit, so a task is
// followed to all of them: if one lacks the task's data, the service is parted from them.
//
// The package is pure. It decides nothing: the planner ties services and refuses changes by its results.
package forecast
