// Package progress tells how far the run of a plan has come: which steps belong together, what is begun, and
// what is left to do. It goes by the plan and its journal alone: it asks nobody else, and changes nothing in
// the world.
package progress
