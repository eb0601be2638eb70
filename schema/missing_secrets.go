package schema

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/requeen/requeen/internal/base/words"
)

// missingSecretConsequences maps the name of each secret attribute to a sentence about what can't be done without its
// value.
var missingSecretConsequences = map[string]string{
	"unlock_key": "If the swarm is locked and no manager runs, a recovery can't unlock it.",
	"identity":   "Without it, encrypted backups can't be opened or restored here.",
	"sign_key":   "No backup can be made.",
	"urls":       "A backup that is made here sends no message.",
	"heartbeat":  "A backup that is made here sends no heartbeat.",
}

// unsetEnvVariableNames returns the sorted names of the unset environment variables that a value depends on, given the
// value's marks.
func unsetEnvVariableNames(marks cty.ValueMarks) []string {
	var unset []string
	for m := range marks {
		if u, is := m.(unsetEnv); is {
			unset = append(unset, string(u))
		}
	}
	slices.Sort(unset)
	return unset
}

// warnIfSecretMissing warns that a secret attribute is configured but has no value on this machine. It does nothing
// unless such warnings are enabled.
func (l *loader) warnIfSecretMissing(f field[string], attribute string) {
	if !l.warnMissing || !f.ok {
		return
	}
	if f.known && strings.TrimSpace(f.val) != "" {
		return
	}
	why, remedy := "Its value is empty.", "Set it if you need it on this machine."
	if len(f.unset) > 0 {
		why = fmt.Sprintf("Not set in the environment: %s.", strings.Join(f.unset, ", "))
		remedy = fmt.Sprintf("If you need it here, set %s in the environment.", words.Few(f.unset, 12))
	}
	l.warn(f.at, fmt.Sprintf("%s has no value here", attribute), why+" "+missingSecretConsequences[attribute], remedy)
}

// warnIfKeyFileMissing warns that the key file which an attribute names is missing or inaccessible on this machine. It
// does nothing unless such warnings are enabled.
func (l *loader) warnIfKeyFileMissing(f field[string], attribute, path string) {
	if !l.warnMissing {
		return
	}
	_, err := os.Stat(path)
	if errors.Is(err, fs.ErrPermission) {
		l.warn(f.at, fmt.Sprintf("The %s file is not readable", attribute),
			path+": permission denied. "+missingSecretConsequences[attribute],
			"Run requeen as the file's owner, or as root.")
	} else if err != nil {
		l.warn(f.at, fmt.Sprintf("The %s file is missing on this machine", attribute),
			fmt.Sprintf("%s: %s. %s", path, plainError(err), missingSecretConsequences[attribute]),
			"If you need it here, copy the file to this path, or correct the path.")
	}
}
