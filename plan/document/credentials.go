package document

import "slices"

// Credentials describes what a step does with the storage credentials of a schedule. It holds no values.
type Credentials struct {
	// Kept lists the variables that keep their installed values.
	Kept []string `json:"kept,omitempty"`
	// From is the node from which the kept values are copied, unless the schedule has them itself.
	From string `json:"from,omitempty"`
	// FromBackup is the backup block whose schedule has the kept values, if that is another block.
	FromBackup string `json:"from_backup,omitempty"`
	// Replaced lists the variables that get the values of the shell that applies the plan. They need an approval, and
	// are tested on the host before they are installed.
	Replaced []string `json:"replaced,omitempty"`
	// Checksum is a 16-bit checksum of the credentials in the shell that made the plan. A shell with other credentials
	// can't apply the step. It is absent if any shell may, or if the plan was made from an observation file.
	Checksum string `json:"checksum,omitempty"`
	// MustKeepVersions reports that the schedule gets its first credentials for a bucket without an approval. The step
	// fails if they can delete old versions there.
	MustKeepVersions bool `json:"must_keep_versions,omitempty"`
}

// CredentialChanges returns what the step does with installed credentials, which is the zero value if there are none.
func (s *Schedule) CredentialChanges() Credentials {
	if s.Credentials == nil {
		return Credentials{}
	}
	return *s.Credentials
}

// ValuesFromShell returns the variables whose values the step takes from the shell that applies the plan.
func (s *Schedule) ValuesFromShell() []string {
	kept := s.CredentialChanges().Kept
	return slices.DeleteFunc(slices.Clone(s.Environment), func(name string) bool { return slices.Contains(kept, name) })
}
