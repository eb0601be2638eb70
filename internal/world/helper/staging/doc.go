// Package staging builds a backup's tree beside the place that it will replace, on the place's host, while the
// application runs. A file that the place has with the same content becomes a hard link, and takes no room. Only the
// chunks that the host lacks are fetched.
//
// A build starts from whatever the stage holds, so it also completes an interrupted one. The application can write to
// a linked file, so the build is repeated once the application has stopped; it then reads only the changed files.
// A move's copy is a stage without a place, which one build after another brings to the newest backup.
//
// The package never writes to a file of the place, and swaps nothing: restore_data.sh renames the whole tree. A Swap
// then moves the files that the backup left out back into the place.
package staging
