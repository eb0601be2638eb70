package schema

import (
	"fmt"

	"github.com/requeen/requeen/internal/repository/recipients"
)

// checkScheduledCopies tells of copies that a schedule's runs can't make: what is to be
// encrypted anew is opened first, and no identity is put on a schedule's host.
func (l *loader) checkScheduledCopies(b Backup, at backupPlaces) {
	if b.Schedule == nil || len(b.Copies) < 2 {
		return
	}
	first := l.cfg.Repository(b.Copies[0])
	if first == nil || len(first.Recipients) == 0 { // nobody needs an identity to open it
		return
	}
	for i, name := range b.Copies[1:] {
		r := l.cfg.Repository(name)
		if r == nil || !r.stores() || sameForm(first, r) {
			continue
		}
		l.warn(at.copies[i+1], "Scheduled runs can't make this copy", fmt.Sprintf("Repository %q has different recipients from repository %q, or none. A copy must be decrypted with the identity of repository %q and encrypted again, but a schedule's host never gets an identity. Each run fails, and the backup stays due, until requeen apply makes the copy on a machine that has the identity.", name, first.Name, first.Name),
			"Name the same recipients in both repositories.")
	}
}

// stores tells whether it is known in what form the repository stores.
func (r *Repository) stores() bool { return r.Plaintext || len(r.Recipients) > 0 }

// sameForm tells whether what is stored in one repository serves in another as it is.
func sameForm(a, b *Repository) bool {
	if a.Plaintext || b.Plaintext {
		return a.Plaintext && b.Plaintext
	}
	return recipients.HaveSameKeys(a.Recipients, b.Recipients)
}
