// Package fill puts restored data into many empty places at once, on their host. It sets nothing aside, so it can lose
// nothing. It keeps the records of restore_data.sh, which restores every place that this package leaves out, and
// continues from any point at which this package was interrupted.
//
// It also keeps the copies that a move makes ahead, and lays them beside their places as if they had just been unpacked.
package fill
