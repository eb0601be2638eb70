package diag

import (
	"regexp"
)

// secretForms are the keys and tokens that people paste into the wrong place. A key that is cut
// off is hidden, too, as far as lines look like its own; a file may be named after one in small letters.
var secretForms = regexp.MustCompile(`(?is)(?-i:AGE-SECRET-KEY-[A-Z0-9-]+)|age-secret-key-(?:pq-)?1[a-z0-9]{10,}|SWMKEY-1-[a-z0-9+/=]+|SWMTKN-1-[a-z0-9-]+|ED25519-SECRET-KEY:[a-z0-9+/=]+` +
	`|-----BEGIN [a-z0-9 ]*PRIVATE KEY-----(?:(?:[^-]|-{1,4}[^-])*-----END [a-z0-9 ]*-----|` + keyLines + `)`)

// keyLines match the rest of a key without an end: long words, short ones that end a line, and what an encrypted
// key says of itself. Marks of a comment or a quoted text may stand before each.
const keyLines = `(?:(?:\s|\\+[nrt]?|[#/*"'|>+,])*(?:[a-z0-9+/=]{16,}|[a-z0-9+/=]{4,}\r?(?m:$)|[a-z]+-[a-z-]+: [^\n\\]*))*`

const hidden = "(sensitive)"

// mayHaveSecret is a quick look: each form has a Y or an N before a hyphen or a colon. A plan of a large
// swarm has thousands of reasons, and the expression above takes long for each.
func mayHaveSecret(text string) bool {
	for i := 1; i < len(text); i++ {
		if before := text[i-1] | 0x20; (text[i] == '-' || text[i] == ':') && (before == 'y' || before == 'n') {
			return true
		}
	}
	return false
}

// HasSecret tells whether a text holds something in the form of a private key or a token.
func HasSecret(text string) bool { return mayHaveSecret(text) && secretForms.MatchString(text) }

// Hide gives a text without the keys and tokens in it.
func Hide(text string) string {
	if !mayHaveSecret(text) {
		return text
	}
	return secretForms.ReplaceAllLiteralString(text, hidden)
}

// textInJSON is a text of a JSON document, between its quotes.
var textInJSON = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// HideJSON is Hide for each text of a JSON document.
func HideJSON(document []byte) []byte {
	return textInJSON.ReplaceAllFunc(document, func(text []byte) []byte {
		return []byte(`"` + Hide(string(text[1:len(text)-1])) + `"`)
	})
}

// inPassword is a character of a password, which may be a quote: one that ends a text stands before a space or
// another mark. The @ in it are its own, but for the last one.
const inPassword = `(?:[^\s"']|["']+[^\s"',;:.)\]}>])`

// The places of a password in an address: between a user's name and the last @, and as a parameter of a URL.
var (
	passwordInURL = regexp.MustCompile(`([a-zA-Z][a-zA-Z0-9+.-]*:/{1,2}[^\s"'/:]*:)` + inPassword + `+["']*(@)`)
	passwordAlone = regexp.MustCompile(`((?:^|[\s"'=(])[\w.@+-]+:)(?:[^\s"'/]|["']+[^\s"',;:.)\]}>])` + inPassword + `*["']*(@)(sha(?:256|512):)?`)
	parameter     = regexp.MustCompile(`(?i)([?&][\w-]*(?:secret|passw|token|signature|credential|access_?key|account_?key|signed)[\w-]*=|[?&]sig=)(?:[^\s"'&]|["']+[^\s"'&,;:.)\]}>])+`)
)

// hidePasswords gives a text without the passwords of the addresses in it. An image with its digest
// (db:15@sha256:…) has the same form and none.
func hidePasswords(text string) string {
	text = passwordInURL.ReplaceAllString(text, "${1}"+hidden+"${2}")
	text = passwordAlone.ReplaceAllStringFunc(text, func(found string) string {
		part := passwordAlone.FindStringSubmatch(found)
		if part[3] != "" {
			return found
		}
		return part[1] + hidden + part[2]
	})
	return parameter.ReplaceAllString(text, "${1}"+hidden)
}

// Hidden is the diagnostic as it may be shown: a message often repeats what was typed.
func (d Diagnostic) Hidden() Diagnostic {
	for _, text := range []*string{&d.Summary, &d.Detail, &d.Remedy, &d.Snippet, &d.Node} {
		*text = hidePasswords(Hide(*text))
	}
	if d.Subject != nil {
		subject := *d.Subject
		subject.Filename = hidePasswords(Hide(subject.Filename))
		d.Subject = &subject
	}
	return d
}
