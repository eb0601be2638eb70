// Package source reads volumes, directories, images and dumps from their hosts, and stores them in a repository.
// It decides how a copy is made consistent while it is made. It knows no plan, run or configuration.
package source
