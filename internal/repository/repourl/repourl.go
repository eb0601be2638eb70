// Package repourl holds the rules of a repository's URL. The configuration and the
// repositories both ask it, so that what one takes the other does. It reads a text, and must
// not look at what the text names.
package repourl

import (
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
)

// Problem is one thing that is wrong with a URL.
type Problem struct {
	Summary string
	Text    string // without its full stop
	Remedy  string
	Secret  bool // the URL may hold a key, so no message shows it
	Untidy  bool // it is clear what the URL means, though it is not written in its plainest form
	Odd     bool // it may name another directory than is meant, and is used: the first release made backups in such ones
}

const (
	notURL       = "Invalid repository URL"
	notParameter = "Invalid parameter in a repository URL"

	fileRemedy   = "Write file:/// and an absolute path, such as file:///srv/swarm-backups."
	secretRemedy = "Remove it, and replace that key or password, because others may know it by now. requeen takes credentials from their usual places: see the page Repositories."
)

// secretName matches names of parameters that carry credentials.
var secretName = regexp.MustCompile(`(?i)secret|passw|token|signature|credential|access_?(key|id)|account_?key|private|^sig$|^sas|api_?key`)

// blanks are what comes along when a URL is copied, or read from a file.
const blanks = " \t\r\n\u00a0\u200b\ufeff"

var plainPath = regexp.MustCompile(`^[A-Za-z0-9._/-]*$`)

// Parse reads a URL, and says all that is wrong with it. The URL is nil where it can't be read.
func Parse(raw string) (*url.URL, []Problem) {
	if plain := strings.Trim(raw, blanks); plain != raw && (!strings.HasPrefix(raw, "file:") || strings.TrimRight(raw, " ") != plain) {
		return nil, []Problem{{Summary: notURL, Text: "There is a space or a line break before or after it", Remedy: "Remove it. If the name of a directory really ends with a space, write %20.", Secret: true}}
	}
	u, err := url.Parse(raw)
	if err != nil {
		p := Problem{Summary: notURL, Text: "It can't be read as a URL", Remedy: fileRemedy}
		if strings.HasPrefix(raw, "sftp:") { // as scp's host:path does
			p.Secret, p.Remedy = true, sftpRemedy
		} else if !strings.HasPrefix(raw, "file:") { // a key with a / in it, before the bucket's name, reads so
			p.Secret, p.Remedy = true, "Write the bucket and a path in it, such as s3://my-bucket/swarm. If there is a key in it, remove and replace that key, because others may know it by now."
		}
		return nil, []Problem{p}
	}
	if i := slices.IndexFunc(Buckets, func(b Bucket) bool { return b.Scheme == u.Scheme }); i >= 0 {
		return u, bucketProblems(u, Buckets[i].Parameters)
	}
	if u.Scheme == "sftp" {
		return u, sftpProblems(u)
	}
	return u, fileProblems(u, raw)
}

// shellWord matches a part of a path that a shell would replace.
var shellWord = regexp.MustCompile(`/(~|\$[A-Za-z_]\w*|\$\{\w+\})(/|$)`)

// drive matches a path of Windows, which is a directory C: here.
var drive = regexp.MustCompile(`^file://(localhost)?/[A-Za-z]:(/|$)`)

func fileProblems(u *url.URL, raw string) []Problem {
	bad := func(text string) []Problem { return []Problem{{Summary: notURL, Text: text, Remedy: fileRemedy}} }
	odd := func(why, other, same string) []Problem {
		return []Problem{{Summary: "The repository URL may be wrong",
			Text:   fmt.Sprintf("%s, so the directory is %q", why, path.Clean(u.Path)),
			Remedy: fmt.Sprintf("If you mean that directory, write %s. If you mean another one, first move the backups there, then %s.", same, other), Odd: true}}
	}
	const untidy = "the path has to be a plain one, without \"..\" or double slashes, and not the root directory"
	switch plain := path.Clean(u.Path); {
	case u.User != nil:
		return withLogin()
	case u.Scheme != "file" && (u.RawQuery != "" || u.Fragment != ""): // a signed link, as consoles give them
		return []Problem{{Summary: notURL, Text: "It does not begin with one of " + words.List(schemes()) + ", and what follows its path could be a key", Remedy: secretRemedy, Secret: true}}
	case u.Scheme == "":
		return bad("the URL must begin with a scheme")
	case u.Scheme != "file":
		return bad(fmt.Sprintf("there are no %s:// repositories, only %s", u.Scheme, words.List(schemes())))
	case u.Host != "" && u.Host != "localhost":
		return bad("file:// takes no host: write three slashes before the path")
	case u.Opaque != "" || !path.IsAbs(u.Path):
		return bad("the path has to be absolute")
	case u.RawQuery != "" || u.ForceQuery || u.Fragment != "":
		return bad("file:// takes neither a query nor a fragment")
	case plain == "/" || strings.ContainsRune(u.Path, 0):
		return bad(untidy)
	case plain != strings.TrimSuffix(u.Path, "/"):
		return []Problem{{Summary: notURL, Text: untidy, Remedy: fileRemedy, Untidy: true}}
	case shellWord.MatchString(raw):
		return odd("~ and $ are not expanded here",
			`write its whole path. In a configuration you can use "file://${nonsensitive(env("HOME"))}/…"`,
			"%7E for ~ and %24 for $")
	case drive.MatchString(raw):
		return odd("Windows drive letters are not supported",
			"write its path here. Within WSL the drive C: is file:///mnt/c", "%3A for the colon")
	case strings.HasSuffix(raw, " ") || strings.Contains(raw, " /") || strings.Contains(raw, "/ "):
		return odd("a leading or trailing space is part of the name", "remove the space", "%20 for the space")
	}
	return nil
}

func schemes() []string {
	list := []string{"file://", "sftp://"}
	for _, b := range Buckets {
		list = append(list, b.Scheme+"://")
	}
	return list
}

func withLogin() []Problem {
	return []Problem{{Summary: notURL, Text: "It holds a user or password, and these don't belong in a URL", Remedy: secretRemedy, Secret: true}}
}

func bucketProblems(u *url.URL, known []Parameter) []Problem {
	bad := func(text string) []Problem {
		return []Problem{{Summary: notURL, Text: text, Remedy: "Write the bucket and a path in it, such as " + u.Scheme + "://my-bucket/swarm.", Secret: true}}
	}
	prefix := strings.Trim(u.Path, "/")
	switch {
	case u.User != nil:
		return withLogin()
	case u.Opaque != "" || u.Hostname() == "":
		return bad("It names no bucket")
	case strings.ContainsAny(u.Host, ":[]%"):
		return bad("The name after :// must be the bucket's, not a server's. For an S3 server of your own, add the parameter endpoint")
	case strings.HasSuffix(u.Host, ".amazonaws.com") || strings.HasSuffix(u.Host, ".windows.net") || strings.HasSuffix(u.Host, ".googleapis.com"):
		return bad("The name after :// must be the bucket's or container's, not a server's")
	case u.Fragment != "":
		return bad("It has a fragment, which is not supported")
	case prefix != "" && (path.Clean(prefix) != prefix || strings.HasPrefix(prefix, "..") || !plainPath.MatchString(prefix)):
		return bad("The path may only have letters, digits, '.', '_' and '-' between single slashes")
	}
	return parameterProblems(u, known)
}
