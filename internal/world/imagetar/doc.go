// Package imagetar works on the archives that docker save writes, so that a layer which images share is moved once.
// Split divides an archive of several images into the pieces of one archive for each. Omit leaves out the layers
// that an engine has loaded already.
//
// It knows Docker's own form, the OCI layout, and archives that have both. It contacts nothing.
package imagetar
