// Package schedule runs the steps that put schedules on hosts, rehearse them, and give them their logins.
package schedule
