// Package sensitive recognises Docker labels that hold a password or a key, and masks their values.
package sensitive

import (
	"maps"
	"regexp"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
)

// Mask is the placeholder that is shown instead of a secret value.
const Mask = "(sensitive)"

// MaskLabelIfSecret returns a label's value for display: Mask if the label looks secret, and otherwise the value itself.
func MaskLabelIfSecret(key, value string) string {
	if IsSecretLabel(key, value) {
		return Mask
	}
	return value
}

// MaskSecretLabels returns a copy of labels in which the values that look secret are replaced by Mask.
func MaskSecretLabels(labels map[string]string) map[string]string {
	shown := maps.Clone(labels)
	for key, value := range shown {
		shown[key] = MaskLabelIfSecret(key, value)
	}
	return shown
}

// IsSecretLabel reports whether a label appears to hold a password or a key, judging by its value or its name. An empty value
// is never secret.
func IsSecretLabel(key, value string) bool {
	if value == "" {
		return false
	}
	return IsSecretValue(value) || isSecretName(key)
}

// IsSecretValue reports whether a value looks like a secret or contains one, regardless of its label's name.
func IsSecretValue(value string) bool {
	if value == "" {
		return false
	}
	return secretValuePattern.MatchString(value) || passwordArgumentPattern.MatchString(value) || diag.HasSecret(value)
}

// isSecretName reports whether a label's name suggests a secret value. That is so if its last word is key, pass, pwd or
// auth (unlike in passHostHeader or authelia), if it contains a term such as token, or if it ends in key, pass or pwd
// without being an ordinary word such as monkey.
func isSecretName(name string) bool {
	if secretLastWordPattern.MatchString(camelCaseBoundary.ReplaceAllString(name, "$1.$2")) {
		return true
	}
	plain := separatorRemover.Replace(name)
	if secretSubstringPattern.MatchString(plain) {
		return true
	}
	return secretSuffixPattern.MatchString(plain) && !ordinaryWordEndingPattern.MatchString(plain)
}

// separatorRemover removes hyphens and underscores, so that api-key and api_key both become apikey.
var separatorRemover = strings.NewReplacer("-", "", "_", "")

var (
	// camelCaseBoundary matches the boundary before a capitalised word, as in apiKey and APIKey.
	camelCaseBoundary      = regexp.MustCompile(`([a-zA-Z0-9])([A-Z][a-z])`)
	secretLastWordPattern  = regexp.MustCompile(`(?i)(^|[._/-])(auth|key|pass|pwd)$`)
	secretSubstringPattern = regexp.MustCompile(`(?i)passw|passphrase|secret|token|credential|` +
		`basicauth|digestauth|authorization|(api|access|private|encryption|auth|license)key`)
	secretSuffixPattern = regexp.MustCompile(`(?i)(key|pass|pwd)$`)
	// ordinaryWordEndingPattern matches everyday words that end like the name of a secret, such as monkey and bypass.
	ordinaryWordEndingPattern = regexp.MustCompile(`(?i)(mon|don|tur|hoc|joc|whis|lac|hic)key$|` +
		`(by|com|tres|sur|over|under)pass$`)
	// secretValuePattern matches password hashes, credentials in URLs and headers, settings that include a password,
	// webhook URLs, and keys.
	secretValuePattern = regexp.MustCompile(`(?i)\$(apr1|1|2[abxy]?|5|6|7|y|gy|scrypt|argon2[a-z]*|pbkdf2[a-z0-9-]*)\$` +
		`|\{S?SHA[0-9]*\}|://[^/\s@]*:[^/\s@]+@|\b(basic|bearer) [a-z0-9+/=_.-]{8,}` +
		`|(passw(or)?d|passphrase|pwd|secret|token|(api|access|private|encryption)[-_]?key)["']?\s*[:=]` +
		`|hooks\.slack\.com/|/api/webhooks/|/bot[0-9]+:|PRIVATE KEY-----|AGE-SECRET-KEY-|SWM(KEY|TKN)-` +
		`|\beyJ[a-z0-9_-]+\.eyJ|\b(AKIA[0-9A-Z]{16}|gh[a-z]_[a-z0-9]{20}|glpat-|xox[a-z]-)`)
	// passwordArgumentPattern matches command lines that pass a password to a program. Short flags only count for
	// specific programs, because for others -p, -u and -a mean a port, a path or a user.
	passwordArgumentPattern = regexp.MustCompile(`\b(mysql|mariadb|7z|rar)[\w-]*\s([^|;&]*\s)?-p\S` +
		`|\b(sshpass|mongo\w*|(docker|podman) login)\s([^|;&]*\s)?-p\s*\S` +
		`|\bcurl\s([^|;&]*\s)?(-[a-zA-Z]*u|--user)[\s=]*[^\s:]+:\S|\bredis-cli\s([^|;&]*\s)?-a\s*\S` +
		`|(^|[\s'"])--?([a-z]+-)*((require)?pass|password|passphrase|token|api-?key|secret(-key)?)\s+[^\s-]`)
)
