// Package keeping judges which backups stay in a repository and which one is copied: once when
// that is planned, and again by what is there when the step runs.
//
// It must not remove or copy anything.
package keeping
