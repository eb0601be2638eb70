// Package database knows the kinds of databases: how each is recognised, copied while it runs, dumped and started
// from a backup. A kind is a row of the table, with the shell functions that run in its container.
//
// It contacts nothing and imports nothing of ours: package state shows its names and methods to importers.
package database
