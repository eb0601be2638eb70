// Package postgresql tests the scripts and the backup session for PostgreSQL against real servers of several versions,
// which run on this machine and listen only on their own sockets. The tests need root and micromamba.
package postgresql
