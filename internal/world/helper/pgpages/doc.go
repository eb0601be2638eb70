// Package pgpages verifies the checksums of a running PostgreSQL server's data pages. A Checker takes the pages from
// the data directory, or from a copy of its files such as pg_basebackup's.
//
// The server writes pages while they are read, so a wrong checksum alone proves nothing. A page is corrupt only if it
// stays invalid when it is read again several times, and the WAL since the last checkpoint does not replace it.
package pgpages
