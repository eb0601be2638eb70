// Package ssh runs commands on a machine and connects to its sockets, either through the system's OpenSSH client or
// locally. It does not depend on requeen's scripts.
//
// Each host has one multiplexed SSH connection. The connection's master is a child of this process, and its remote
// command reads from a pipe that this process holds. However this process ends, the pipe closes and the connection ends
// with it, so no connection is left to time out. If sshd allows too few sessions on it, a few more are opened and reused.
//
// A few root shells stay open on the connection, so that a command takes one round trip. Each command still runs in a
// process of its own.
//
// The package never accepts a host key that is not already in ssh's known hosts.
package ssh
