// Package backup runs the steps of backups: it copies a manager, reads the applications' data, and copies and prunes
// what repositories hold. It also starts again what a failed backup has stopped. steps.go has its kinds of steps.
package backup
