// Package restorepoint answers one question for every command: which copy of a source is restored, as of when, and
// which newer copies are passed over.
//
// [Chooser.Choose] first ranks copies by whether they suit the [Purpose], and then by the time that they reach. A copy
// reaches the time of its backup. A database's base backup reaches as far as its stored WAL is intact, so it can outrank a
// newer backup: one that a restore has undone, or one on which no WAL can be replayed.
//
// For lost data, [Point.KeepingLastRestore] then passes over a copy that a restore has undone, by the repositories' notes.
//
// Package lineage decides which backups are usable and on the swarm's branch, and package walchain where the WAL leads.
// Like them, this package does no I/O.
package restorepoint
