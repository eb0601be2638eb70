package schema

import (
	"slices"
	"strings"
)

// WithheldValue stands for a secret in an environment. A variable with this value is set, but unknown.
const WithheldValue = "VALUE-WITHHELD-FROM-THE-PLAN"

// UnsetVariableSummary is the summary of the error for an attribute that needs an unset or withheld variable.
const UnsetVariableSummary = "Environment variable is not set"

// WithoutSecrets returns the entries of an environment that cfg reads and treats as public. Of the others, it keeps only
// the names of input variables, with WithheldValue.
func WithoutSecrets(environ []string, cfg *Config) (public []string) {
	for _, entry := range environ {
		switch name, _, _ := strings.Cut(entry, "="); {
		case slices.Contains(cfg.Outside.PublicEnvironment, name):
			public = append(public, entry)
		case strings.HasPrefix(name, envPrefix):
			public = append(public, name+"="+WithheldValue)
		}
	}
	return public
}

// isPublicEnvironmentVariable reports whether an environment variable sets an input variable that is not sensitive, or
// whether nonsensitive() has revealed all of its value.
func (l *loader) isPublicEnvironmentVariable(name string) bool {
	value, isSet := l.environ[name]
	if !isSet || secretContentPattern.MatchString(value) {
		return false
	}
	if input, isInput := strings.CutPrefix(name, envPrefix); isInput && l.variables[input] != nil && !l.variables[input].sensitive {
		return true
	}
	containsValue := func(shown string) bool { return strings.Contains(shown, value) }
	return slices.ContainsFunc(keysOf(l.shown), containsValue) || l.isSafeToStoreInBackup(value)
}
