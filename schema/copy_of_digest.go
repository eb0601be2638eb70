package schema

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// Digest identifies the scripts and the replacements with which a copy is restored. Each has 24 bits of a hash, which
// reveals no random secret, but can confirm the guess of a weak one.
func (c *CopyOf) Digest() string {
	var scripts, replacements []string
	for _, name := range keysOf(c.SQL) {
		scripts = append(scripts, name, c.SQL[name])
	}
	c.eachReplacement(func(name string, value Secret) { replacements = append(replacements, name, value.Reveal()) })
	return fmt.Sprintf("%.3x-%.3x",
		sha256.Sum256(fmt.Appendf(nil, "%q", scripts)), sha256.Sum256(fmt.Appendf(nil, "%q", replacements)))
}

// DiffersFrom reports whether the block is known to differ from the one with a Digest. Replacements are compared only
// if all are set.
func (c *CopyOf) DiffersFrom(digest string) bool {
	if len(c.UnsetReplacements()) == 0 {
		return digest != c.Digest()
	}
	scripts, _, _ := strings.Cut(c.Digest(), "-")
	return !strings.HasPrefix(digest, scripts+"-")
}

// UnsetReplacements names the secrets and variables whose values come from an env() that is not set.
func (c *CopyOf) UnsetReplacements() (names []string) {
	c.eachReplacement(func(name string, value Secret) {
		if !value.Known() {
			names = append(names, name)
		}
	})
	return names
}

func (c *CopyOf) eachReplacement(visit func(name string, value Secret)) {
	for _, name := range keysOf(c.Secrets) {
		visit("secret "+name, c.Secrets[name])
	}
	for _, service := range keysOf(c.Environment) {
		for _, name := range keysOf(c.Environment[service]) {
			visit(name+" in "+service, c.Environment[service][name])
		}
	}
}
