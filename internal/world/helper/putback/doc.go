// Package putback moves single files of a backup into a volume or directory that is in use, on their host. It
// deletes nothing of an application's, and follows no link in its data.
package putback
