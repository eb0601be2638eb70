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
)

// A source that was found has its Docker name, its path or its reference for a name. Where that is not
// enough, "@" and its node follow.

// SourceName returns the name of a found source. What would end a list of names, or be a wildcard in
// one, is written as %XX.
func SourceName(subject, suffix string) string {
	var name strings.Builder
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

// SourceSubject returns the volume's name or the path in the name of a found source.
func SourceSubject(name string) string {
	escaped, _, _ := strings.Cut(name, "@")
	subject, err := url.PathUnescape(escaped)
	if err != nil {
		return escaped
	}
	return subject
}

// SplitRenamed splits the name or the ID of a source that is restored into another place. Plans, records and
// hosts call that source OLD=NEW, as -only does, so none of them takes it for OLD. into is "" for any other source.
func SplitRenamed(source string) (old, into string) {
	old, into, _ = strings.Cut(source, "=")
	return old, into
}

// WithoutPlace returns the copy without all that ties it to the storage and the users that it had.
func (d BackupData) WithoutPlace() BackupData {
	d.Driver, d.Labels, d.Options, d.Layout, d.Mounted, d.Shared = "", nil, nil, nil, false, false
	d.Application, d.OtherApplications, d.Containers, d.Anonymous, d.Resolved = "", nil, nil, "", nil
	return d
}

var (
	fileName    = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)
	unfitInFile = regexp.MustCompile(`[^A-Za-z0-9_-]+`)
)

// FileName returns a source's name as it stands in the names of files. The label of a block stays as it
// is; any other name is shortened and made unique by its digest.
func FileName(name string) string {
	reserved := strings.HasSuffix(name, ".new") || strings.Contains("."+name, ".part.") // by a restore on the host
	if fileName.MatchString(name) && !reserved {
		return name
	}
	readable := strings.TrimLeft(unfitInFile.ReplaceAllString(name, "_"), "_-")
	sum := sha256.Sum256([]byte(name))
	return strings.TrimLeft(readable[:min(48, len(readable))]+"-"+hex.EncodeToString(sum[:6]), "-")
}

// SourceKey returns a source's ID as hosts know it: its kind and its FileName.
func SourceKey(id string) string {
	kind, name, _ := strings.Cut(id, ".")
	return kind + "." + FileName(name)
}

// NamedBy reports whether one of the patterns names a part of a backup. * stands for anything, and a
// pattern without a node names the source on every node.
func NamedBy(patterns []string, part string) bool {
	anywhere, _, _ := strings.Cut(part, "@")
	return slices.ContainsFunc(patterns, func(pattern string) bool { return matches(pattern, part) || matches(pattern, anywhere) })
}

// matches is path.Match with a * that takes slashes too.
func matches(pattern, text string) bool {
	fits, err := path.Match(strings.ReplaceAll(pattern, "/", "\x00"), strings.ReplaceAll(text, "/", "\x00"))
	return pattern == text || err == nil && fits
}

// RestoreArguments returns the command that restores one source. A plain name also stands for the copies of other nodes.
func (b *Backup) RestoreArguments(id string) []string {
	arguments := []string{"apply", "-restore=" + b.ID, "-only=" + id}
	named := strings.Split(id, ",")
	for _, other := range b.Data {
		isNamesake := slices.ContainsFunc(named, func(id string) bool { return strings.HasPrefix(other.ID(), id+"@") })
		if isNamesake && !other.IsLeftBehind && !slices.Contains(named, other.ID()) {
			arguments = append(arguments, "-exclude="+other.ID())
		}
	}
	return arguments
}
