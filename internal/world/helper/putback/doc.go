// Package putback restores single files from a backup into a volume or directory that is in use. It runs on the host of
// that directory. It never deletes an application's files, and follows no symbolic links in the application's data.
package putback
