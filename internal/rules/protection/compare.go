package protection

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// unlimitedValue is the value of a setting that has no limit.
const unlimitedValue = "all"

// ChangedSettings returns the settings in which a backup block differs from the recorded ones in old, and marks each change
// that weakens the protection. A setting that only one side has is not compared, unless it grants privileges that the
// complete record of an older release does not show.
func ChangedSettings(old *state.Protection, cfg *schema.Config, b *schema.Backup) (changes []document.ProtectionChange) {
	for _, now := range settingsOf(cfg, b) {
		was := old.Setting(now.Name)
		if isComplete := old.Setting(Applications) != nil; was == nil && isComplete && now.grantsAnyPrivilege() {
			changes = append(changes, document.ProtectionChange{Backup: b.Name, Setting: now.Name, OldUnknown: true, New: now.Values})
		}
		if was == nil || slices.Equal(was.Values, now.Values) {
			continue
		}
		c := document.ProtectionChange{
			Backup: b.Name, Setting: now.Name, Less: now.isWeakened(*was, now.ProtectionSetting),
			Old: lists.AppendIfAbsent(without(was.Values, now.Values), was.Values...),
			New: lists.AppendIfAbsent(without(now.Values, was.Values), now.Values...),
		}
		if c.Less {
			c.Effect = now.weakeningConsequenceText
		}
		changes = append(changes, c)
	}
	return changes
}

// HaveSameSettings reports whether a and b are for the same backup block and have the same settings.
func HaveSameSettings(a, b state.Protection) bool {
	return a.Backup == b.Backup && slices.EqualFunc(a.Settings, b.Settings, func(x, y state.ProtectionSetting) bool {
		return x.Name == y.Name && slices.Equal(x.Values, y.Values)
	})
}

// weakeningRule reports whether changing a setting from was to now weakens the protection.
type weakeningRule func(was, now state.ProtectionSetting) bool

func neverWeakens(_, _ state.ProtectionSetting) bool { return false }

func gainsValue(was, now state.ProtectionSetting) bool {
	return len(without(now.Values, was.Values)) > 0
}

func losesValue(was, now state.ProtectionSetting) bool { return gainsValue(now, was) }

// narrowsSelection reports whether a list setting loses a value, unless the new list contains "all".
func narrowsSelection(was, now state.ProtectionSetting) bool {
	return losesValue(was, now) && !slices.Contains(now.Values, unlimitedValue)
}

// widensAllowlist reports whether an allowlist admits more than before. An empty list admits everything.
func widensAllowlist(was, now state.ProtectionSetting) bool {
	return len(was.Values) > 0 && (len(now.Values) == 0 || gainsValue(was, now))
}

func decreasesAnyAmount(was, now state.ProtectionSetting) bool {
	for i := range min(len(was.Amounts), len(now.Amounts)) {
		if now.Amounts[i] < was.Amounts[i] {
			return true
		}
	}
	return false
}

func without(values, others []string) []string {
	return lists.Filter(values, func(v string) bool { return !slices.Contains(others, v) })
}
