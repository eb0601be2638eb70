// Package sensitive recognises labels that hold a password or a key, and masks their values.
package sensitive

import (
	"maps"
	"regexp"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
)

// Mask stands for a value that is not shown.
const Mask = "(sensitive)"

// Label returns the value of a label as it may be shown.
func Label(key, value string) string {
	if IsLabel(key, value) {
		return Mask
	}
	return value
}

// Labels returns a copy of labels as they may be shown.
func Labels(labels map[string]string) map[string]string {
	shown := maps.Clone(labels)
	for key, value := range shown {
		shown[key] = Label(key, value)
	}
	return shown
}

// IsLabel reports whether a label holds a password or a key, by its value or by its name.
func IsLabel(key, value string) bool { return IsValue(value) || value != "" && secretName(key) }

// IsValue reports whether a value looks like a secret, whatever its name is.
func IsValue(value string) bool {
	return value != "" && (secretValue.MatchString(value) || secretArgument.MatchString(value) || diag.HasSecret(value))
}

// secretName tells whether what has this name is secret: where its last word is key, pass, pwd or auth (which
// passHostHeader and authelia are not) or ends so, but for ordinary words, or where a part of it stands in none.
func secretName(name string) bool {
	plain := plainName.Replace(name)
	return secretWord.MatchString(beforeWord.ReplaceAllString(name, "$1.$2")) || secretPart.MatchString(plain) ||
		secretEnd.MatchString(plain) && !ordinaryEnd.MatchString(plain)
}

// plainName writes api-key and api_key as apikey.
var plainName = strings.NewReplacer("-", "", "_", "")

var (
	// beforeWord finds where a word begins with a capital: apiKey, APIKey.
	beforeWord = regexp.MustCompile(`([a-zA-Z0-9])([A-Z][a-z])`)
	secretWord = regexp.MustCompile(`(?i)(^|[._/-])(auth|key|pass|pwd)$`)
	secretPart = regexp.MustCompile(`(?i)passw|passphrase|secret|token|credential|basicauth|digestauth|authorization|(api|access|private|encryption|auth|license)key`)
	secretEnd  = regexp.MustCompile(`(?i)(key|pass|pwd)$`)
	// ordinaryEnd are the words of every day that end like a secret's name.
	ordinaryEnd = regexp.MustCompile(`(?i)(mon|don|tur|hoc|joc|whis|lac|hic)key$|(by|com|tres|sur|over|under)pass$`)
	// secretValue finds hashes of passwords, logins in URLs and headers, settings with a password among them,
	// webhooks, and keys.
	secretValue = regexp.MustCompile(`(?i)\$(apr1|1|2[abxy]?|5|6|7|y|gy|scrypt|argon2[a-z]*|pbkdf2[a-z0-9-]*)\$|\{S?SHA[0-9]*\}|://[^/\s@]*:[^/\s@]+@|\b(basic|bearer) [a-z0-9+/=_.-]{8,}` +
		`|(passw(or)?d|passphrase|pwd|secret|token|(api|access|private|encryption)[-_]?key)["']?\s*[:=]|hooks\.slack\.com/|/api/webhooks/|/bot[0-9]+:|PRIVATE KEY-----|AGE-SECRET-KEY-|SWM(KEY|TKN)-|\beyJ[a-z0-9_-]+\.eyJ|\b(AKIA[0-9A-Z]{16}|gh[a-z]_[a-z0-9]{20}|glpat-|xox[a-z]-)`)
	// secretArgument finds programs that are given a password. To others -p, -u and -a are a port, a path or a user.
	secretArgument = regexp.MustCompile(`\b(mysql|mariadb|7z|rar)[\w-]*\s([^|;&]*\s)?-p\S|\b(sshpass|mongo\w*|(docker|podman) login)\s([^|;&]*\s)?-p\s*\S` +
		`|\bcurl\s([^|;&]*\s)?(-[a-zA-Z]*u|--user)[\s=]*[^\s:]+:\S|\bredis-cli\s([^|;&]*\s)?-a\s*\S|(^|[\s'"])--?([a-z]+-)*((require)?pass|password|passphrase|token|api-?key|secret(-key)?)\s+[^\s-]`)
)
