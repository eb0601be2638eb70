// Package helper groups the parts of requeen that run on a host, where internal/world/host starts a copy of the program.
//
//   - changes sets aside the files that change while a backup reads them.
//   - pgbackup holds a backup open on a PostgreSQL server while its files are read.
//   - staging builds a backup's tree beside a place that is in use.
//   - fill puts restored data into empty places.
//   - packs serves a repository to the restic of a restore, and fetches packs by signed links.
//   - putback moves single files into data that are in use.
package helper
