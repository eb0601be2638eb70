// Package stale tells what has changed since a plan was made, of what its decisions rest on.
//
// It compares a plan with a new observation, and plans nothing anew.
package stale
