// Package move is the order of a cut-over, which takes applications from an old side to a new one. The two sides
// never run together, and whoever continues or gives up an interrupted cut-over ends with one of them running.
//
// It must not know how a side is reached, nor whether the sides are swarms or nodes.
package move
