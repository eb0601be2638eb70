// Package applications discovers the volumes, bind-mounted files and directories, and images that services and
// containers use. It gives each of these backup sources a name, and decides which of them a backup block includes.
//
// The package does no I/O: it reads only an observation and a configuration. It must never treat a node that could not
// be observed as a node without sources.
package applications
