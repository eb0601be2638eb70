// Package fill restores data into many empty directories and missing files at once, on their host. It replaces no
// existing data, so it can lose nothing. It keeps the same progress records as restore_data.sh. That script restores
// every target that this package skips, and continues from any point at which this package was interrupted.
//
// The package also manages the advance copies that a move makes while the applications still run. When the restore
// begins, it moves each copy next to its target as if the data had just been unpacked there.
package fill
