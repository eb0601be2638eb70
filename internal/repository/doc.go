// Package repository keeps backups at rest: it writes them so that one exists
// only when all of it does, and lists, reads, copies, pins and removes them.
//
//	.requeen, which says that it is a repository
//	<cluster>/<backup>/swarm.tar.zst.age, config.tar.zst.age, …  then, last:  manifest.json
//	<cluster>/<backup>/checked-…, pinned-…, unpinned-…, kept-…, which are added later
//	<cluster>/images/image-….tar.zst.age, each named by one manifest or by several
//	<cluster>.wal/<database>/<stream>/, with an archive and a manifest for each batch of PostgreSQL's WAL
//	<cluster>/lock/000012.json, 000012.heartbeat, 000011.released
//
// For a moment there may be a probe or a file that ends in .tmp. Without requeen a backup
// opens with age -d | zstd -d | tar x.
//
// What it must not do:
//   - decide which backup is kept, due, suspect or restored: plan does
//   - know Docker, swarms or hosts: it moves bytes and manifests
//   - print, log or prompt
//   - let a partial backup be seen: the manifest is written last, after every
//     object was made durable and read back
//   - put a secret in clear on a disk: what is decrypted goes to the caller's
//     reader or to a privatedir.Directory, which is in memory or is not at all
//   - take "could not look" for "is not there" (safety rule 4)
//
// It also decides what is read back and when, and which old versions -as-of reads. The packages below it are tools:
// store has one for each storage, with file for local directories; restic has that program's format; archive packs full
// copies, and tarball reads those that backup import takes; encryption also signs; bucketpolicy writes access policies.
package repository
