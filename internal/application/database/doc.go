// Package database describes each supported kind of database: how requeen recognises it, copies it while it runs, dumps
// it and starts it from a backup. A Kind includes the shell functions that run in the database's container.
//
// The package contacts nothing. It imports no other package of requeen, because package state re-exports its kind
// names and copy methods.
package database
