// Package schedule runs the steps that install and remove backup timers on hosts, run their preflight checks, and
// manage their SSH access.
package schedule
