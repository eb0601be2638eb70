// Package source reads the sources of a backup (volumes, directories, images and database dumps) from their hosts, and
// stores them in a repository. While it reads a source, it decides how to make the copy consistent: with a database's
// own tools, by pausing containers, or by copying changed files again. It does not depend on plans, runs or the
// configuration.
package source
