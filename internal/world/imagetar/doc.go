// Package imagetar rewrites the archives of docker save, so that a layer which several images share is transferred only
// once. For a backup, it divides an archive of several images into pieces, from which an archive for each image can be
// assembled. For a restore, it removes the layers that an engine has already loaded.
//
// The package supports Docker's own format, the OCI layout, and archives that combine both. It makes no network
// requests.
package imagetar
