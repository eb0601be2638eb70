// Package applications finds what services and containers use: named volumes, bind-mounted files and
// directories, and images. It names each source, and decides which of them a backup block takes.
//
// It is pure: it reads an observation and a configuration, and contacts nothing. It must never report
// that a node has nothing because it could not be checked.
package applications
