// Package ssh runs commands on a machine and connects to its sockets, by the system's OpenSSH
// client or locally. It knows none of requeen's scripts.
//
// One multiplexed ssh connection serves a host. Its master is a child of this
// process whose remote command reads a pipe that this process holds: when the
// process ends in whatever way, the pipe closes and the connection goes, and
// nothing is left to expire.
//
// It never accepts a host key that ssh does not have on record.
package ssh
