package state

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
)

// A source that an applications block discovers is named after its subject: the volume's name, the directory's path or
// the image's reference. If that is ambiguous, "@" and the name of its node follow.

// DiscoveredSourceName returns the name of a discovered source, given its volume name, path or image reference. A suffix that is
// not empty, usually a node's name, is appended after an @. Characters that would act as separators or wildcards in a
// list of names are escaped as %XX.
func DiscoveredSourceName(subject, suffix string) string {
	var name strings.Builder
	name.Grow(len(subject))
	for _, b := range []byte(subject) {
		if b <= ' ' || b >= 0x7f || strings.IndexByte(`%@,=*?[]\"'`, b) >= 0 {
			fmt.Fprintf(&name, "%%%02X", b)
		} else {
			name.WriteByte(b)
		}
	}
	if suffix != "" {
		return name.String() + "@" + suffix
	}
	return name.String()
}

// UnescapeSourceNameWithoutNode returns the volume name, path or image reference in a discovered source's name. It
// reverses DiscoveredSourceName, and drops the @NODE suffix.
func UnescapeSourceNameWithoutNode(name string) string {
	escaped, _, _ := strings.Cut(name, "@")
	if !strings.Contains(escaped, "%") {
		return escaped
	}
	subject, err := url.PathUnescape(escaped)
	if err != nil {
		return escaped
	}
	return subject
}

// SplitSourceAndRestoreTarget splits the name or ID OLD=NEW of a source that is restored into another volume or directory. Plans,
// records and hosts use that form of the -only flag, so that none of them mistakes the source for OLD. into is "" for
// any other source.
func SplitSourceAndRestoreTarget(source string) (old, into string) {
	old, into, _ = strings.Cut(source, "=")
	return old, into
}

// WithoutPlace returns d without the details of its original location and users, such as the volume driver, the layout
// and the applications, so that it can be restored elsewhere.
func (d BackupData) WithoutPlace() BackupData {
	// Clear the details of the original storage.
	d.Driver, d.Labels, d.Options = "", nil, nil
	d.Layout, d.Resolved = nil, nil
	d.Mounted, d.Shared = false, false
	d.Anonymous = ""
	// Clear the applications and containers that used the source.
	d.Application, d.OtherApplications, d.Containers = "", nil, nil
	return d
}

var (
	safeFileNamePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)
	unsafeFileNameChars = regexp.MustCompile(`[^A-Za-z0-9_-]+`)
)

// SafeFileName converts a source's name into a form that is safe in file names. A simple name, such as a block's label, is
// unchanged. Any other name is sanitised, shortened, and made unique with its digest.
func SafeFileName(name string) string {
	reserved := strings.HasSuffix(name, ".new") || strings.Contains("."+name, ".part.") // restores use such names on hosts
	if safeFileNamePattern.MatchString(name) && !reserved {
		return name
	}
	readable := strings.TrimLeft(unsafeFileNameChars.ReplaceAllString(name, "_"), "_-")
	sum := sha256.Sum256([]byte(name))
	return strings.TrimLeft(readable[:min(48, len(readable))]+"-"+hex.EncodeToString(sum[:6]), "-")
}

// SourceKeyOnHost returns the form of a source's ID that hosts use in their records: the kind, a dot, and the SafeFileName of the
// source's name.
func SourceKeyOnHost(id string) string {
	kind, name, _ := strings.Cut(id, ".")
	return kind + "." + SafeFileName(name)
}

// AnyPatternMatchesID reports whether one of the patterns matches the ID of a part of a backup, such as volume.pgdata@m1. A *
// matches any text, and a pattern without @NODE matches the source on every node.
func AnyPatternMatchesID(patterns []string, part string) bool {
	withoutNode, _, _ := strings.Cut(part, "@")
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		return matchesGlobAcrossSlashes(pattern, part) || withoutNode != part && matchesGlobAcrossSlashes(pattern, withoutNode)
	})
}

// matchesGlobAcrossSlashes is like path.Match, except that wildcards also match slashes. A pattern always matches its own text.
func matchesGlobAcrossSlashes(pattern, text string) bool {
	if isLiteral := !strings.ContainsAny(pattern, "*?[\\\x00") && !strings.Contains(text, "\x00"); isLiteral {
		return pattern == text
	}
	isMatch, err := path.Match(strings.ReplaceAll(pattern, "/", "\x00"), strings.ReplaceAll(text, "/", "\x00"))
	return pattern == text || err == nil && isMatch
}

// RestoreOf returns the request to restore exactly the named sources from this backup. An ID without @NODE also matches
// the copies from other nodes, so the request excludes those.
func (b *Backup) RestoreOf(named ...string) cmdline.Restore {
	restore := cmdline.ApplyRestore(b.ID, named...)
	for _, other := range b.Data {
		if other.IsLeftBehind || slices.Contains(named, other.ID()) {
			continue
		}
		if slices.ContainsFunc(named, func(id string) bool { return strings.HasPrefix(other.ID(), id+"@") }) {
			restore = restore.Excluding(other.ID())
		}
	}
	return restore
}
