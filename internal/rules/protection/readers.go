package protection

import (
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/recipients"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// EncryptionFromManifests returns the encryption settings (recipients and plaintext) that a block's newest backup in each of its
// repositories was made with. newest must return nil for a repository without a backup. The result is nil if no
// manifest records such settings.
func EncryptionFromManifests(
	cfg *schema.Config, b *schema.Backup, newest func(repository string) *state.Backup,
) *state.Protection {
	var readers, unencrypted []string
	for _, name := range b.Places() {
		if m := newest(name); m != nil {
			readers = append(readers, lists.Map(m.Recipients, recipients.KeyWithoutComment)...)
			unencrypted = append(unencrypted, valueIf(m.PlainStored, repositoryLocation(cfg.Repository(name)))...)
		}
	}
	return encryptionSettings(b, readers, unencrypted)
}

// EncryptionOfOtherBlocks returns the combined encryption settings (recipients and plaintext) of the other backup blocks, as the
// baseline for a new block, which has no privileges yet. The result is nil if they have none.
func EncryptionOfOtherBlocks(b *schema.Backup, others []state.Protection) *state.Protection {
	values := map[string][]string{}
	for _, o := range others {
		for _, s := range o.Settings {
			values[s.Name] = append(values[s.Name], s.Values...)
		}
	}
	baseline := encryptionSettings(b, values[Recipients], values[Plaintext])
	if baseline != nil {
		baseline.Settings = append(baseline.Settings, []state.ProtectionSetting{{Name: hooks}, {Name: environment}, {Name: direct}}...)
	}
	return baseline
}

func encryptionSettings(b *schema.Backup, readers, unencrypted []string) *state.Protection {
	if len(readers)+len(unencrypted) == 0 {
		return nil
	}
	return &state.Protection{Backup: b.Name, Settings: []state.ProtectionSetting{
		{Name: Recipients, Values: lists.SortedUnique(readers)}, {Name: Plaintext, Values: lists.SortedUnique(unencrypted)}}}
}
