// Package staging builds a restored directory tree next to the live directory that it will replace, while the
// application keeps running. The package runs on that directory's host. A live file that already has the right content
// is hard-linked into the new tree, and needs no extra space. Only the chunks that the host lacks are fetched.
//
// A build starts from whatever the staging directory holds, so it also completes an interrupted build. The application
// can still write to a linked file, so the build is repeated after the application has stopped. That second build reads
// only the changed files. A move's advance copy is a staging directory without a live directory, which successive
// builds update to the newest backup.
//
// The package never writes to a live file, and does not swap the trees: restore_data.sh renames the whole tree. A Swap
// then moves the files that the backup excluded back into the live directory.
package staging
