// Package helper groups the parts of requeen that run on a swarm's hosts, where package internal/world/host starts a
// copy of the requeen binary.
//
//   - changes detects and copies the files that change while a backup reads them.
//   - pgbackup holds a backup open on a PostgreSQL server while the server's files are read.
//   - pgpages verifies the checksums of a PostgreSQL server's data pages.
//   - staging builds a restored tree next to a volume or directory that is still in use.
//   - fill restores data into empty volumes and directories.
//   - packs serves a repository to the host's restic in few round trips, and fetches pack files from signed URLs.
//   - putback restores single files into a volume or directory that is in use.
package helper
