package isolated

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// ErrRefused is in the error for a commit whose files are not accepted.
var ErrRefused = errors.New("the commit's files are refused")

const (
	maxListingBytes  = 64 << 20
	maxUnpackedFiles = 20_000
	maxUnpackedBytes = 256 << 20
	maxLinkBytes     = 1024
	maxLinks         = 200

	gitLinkMode = 0o120000
)

// treeEntry is a file or a symbolic link in a Git tree.
type treeEntry struct {
	path, object string
	size         int64
	isLink       bool
}

// Unpack writes the directory configDir of a commit or tree, and the targets of its links, into the empty directory
// root. It only reads objects from the repository in gitDir, so no hook, filter or attribute has any effect. Submodules
// are left out, and no file is executable. After an error, root must not be used.
func Unpack(ctx context.Context, gitDir, treeish, configDir, root string) (err error) {
	entries, err := listTree(ctx, gitDir, treeish)
	if err != nil {
		return err
	}
	target, err := os.OpenRoot(root)
	if err != nil {
		return err
	}
	defer target.Close()
	blobs, err := openBlobReader(ctx, gitDir)
	if err != nil {
		return err
	}
	defer blobs.close()
	u := unpacker{root: target, blobs: blobs, remaining: entries}
	if err := u.unpackPath(path.Clean(configDir)); err != nil {
		return err
	}
	for _, link := range u.links { // A link may leave through another one, although its own text stays inside.
		if _, err := target.Stat(link); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return refusef("the link %q leads out of the repository, or in a circle", link)
		}
	}
	if info, err := target.Stat(configDir); err != nil || !info.IsDir() {
		return refusef("there is no directory %q", configDir)
	}
	return nil
}

func refusef(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrRefused, fmt.Sprintf(format, args...))
}

type unpacker struct {
	root      *os.Root
	blobs     *blobReader
	remaining []treeEntry
	links     []string
	files     int
	bytes     int64
}

// unpackPath writes the entries at or below a path, and any link through which that path leads.
func (u *unpacker) unpackPath(name string) error {
	var wanted []treeEntry
	u.remaining = slices.DeleteFunc(u.remaining, func(e treeEntry) bool {
		isWanted := isWithin(e.path, name) || e.isLink && isWithin(name, e.path)
		if isWanted {
			wanted = append(wanted, e)
		}
		return isWanted
	})
	for _, e := range wanted {
		err := u.unpackEntry(e)
		for _, invalid := range []error{fs.ErrExist, syscall.ENOTDIR, syscall.ENAMETOOLONG} {
			if errors.Is(err, invalid) {
				return refusef("the name %q is too long, or is used twice", e.path)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func isWithin(name, directory string) bool {
	rest, hasPrefix := strings.CutPrefix(name, directory)
	return directory == "." || hasPrefix && (rest == "" || rest[0] == '/')
}

func (u *unpacker) unpackEntry(e treeEntry) error {
	u.files++
	u.bytes += e.size
	isGitDirectory := func(part string) bool { return strings.EqualFold(part, ".git") }
	switch {
	case !fs.ValidPath(e.path) || slices.ContainsFunc(strings.Split(e.path, "/"), isGitDirectory):
		return refusef("the name %q is not allowed", e.path)
	case slices.ContainsFunc(u.links, func(link string) bool { return isWithin(e.path, link) }):
		return fs.ErrExist
	case u.files > maxUnpackedFiles || u.bytes > maxUnpackedBytes:
		return refusef("the configuration's directory has more than %d files or %d MiB", maxUnpackedFiles,
			maxUnpackedBytes>>20)
	}
	if err := u.root.MkdirAll(path.Dir(e.path), 0o700); err != nil {
		return err
	}
	if e.isLink {
		return u.unpackLink(e)
	}
	file, err := u.root.OpenFile(e.path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(u.blobs.copy(file, e), file.Close())
}

func (u *unpacker) unpackLink(e treeEntry) error {
	if e.size == 0 || e.size > maxLinkBytes || len(u.links) == maxLinks {
		return refusef("the link %q is empty or too long, or there are more than %d links", e.path, maxLinks)
	}
	var text strings.Builder
	if err := u.blobs.copy(&text, e); err != nil {
		return err
	}
	link := text.String()
	target := path.Join(path.Dir(e.path), link)
	// With a ".." after a name, the target would depend on whether that name is a link.
	if path.IsAbs(link) || !filepath.IsLocal(target) || strings.Contains(link, "\x00") || goesUpAfterName(link) {
		return refusef("the link %q may lead out of the repository", e.path)
	}
	if err := u.root.Symlink(link, e.path); err != nil {
		return err
	}
	u.links = append(u.links, e.path)
	return u.unpackPath(target)
}

func goesUpAfterName(link string) bool {
	parts := strings.Split(link, "/")
	first := slices.IndexFunc(parts, func(part string) bool { return part != ".." && part != "." && part != "" })
	return first >= 0 && slices.Contains(parts[first:], "..")
}

func gitCommand(ctx context.Context, gitDir string, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "git", append([]string{"-C", gitDir, "--no-replace-objects"}, args...)...)
}

// listTree returns the files and links of a tree.
func listTree(ctx context.Context, gitDir, treeish string) ([]treeEntry, error) {
	// With -t, directories count towards the limit. A few objects can describe billions of empty ones.
	cmd := gitCommand(ctx, gitDir, "ls-tree", "-r", "-t", "-z", "--long", "--full-tree", "--end-of-options", treeish)
	listing := &limitedBuffer{limit: maxListingBytes}
	var stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = listing, &stderr
	switch err := cmd.Run(); {
	case listing.isExceeded:
		return nil, refusef("the repository has too many files")
	case err != nil:
		return nil, fmt.Errorf("git can't list %s: %w: %s", treeish, err, bytes.TrimSpace(stderr.Bytes()))
	}
	var entries []treeEntry
	for line := range strings.SplitSeq(string(listing.data), "\x00") {
		description, name, _ := strings.Cut(line, "\t")
		if !slices.Contains(strings.Fields(description), "blob") {
			continue
		}
		e := treeEntry{path: name}
		var mode int
		if _, err := fmt.Sscanf(description, "%o blob %s %d", &mode, &e.object, &e.size); err != nil {
			return nil, fmt.Errorf("git has no contents for %q: %w", name, err)
		}
		e.isLink = mode == gitLinkMode
		entries = append(entries, e)
	}
	return entries, nil
}

// blobReader reads the contents of files from git cat-file.
type blobReader struct {
	cmd      *exec.Cmd
	requests io.Writer
	answers  *bufio.Reader
}

func openBlobReader(ctx context.Context, gitDir string) (*blobReader, error) {
	cmd := gitCommand(ctx, gitDir, "cat-file", "--batch")
	requests, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	answers, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return &blobReader{cmd: cmd, requests: requests, answers: bufio.NewReader(answers)}, cmd.Start()
}

func (b *blobReader) copy(to io.Writer, e treeEntry) error {
	if _, err := fmt.Fprintln(b.requests, e.object); err != nil {
		return err
	}
	header, err := b.answers.ReadString('\n')
	if err != nil || header != fmt.Sprintf("%s blob %d\n", e.object, e.size) {
		return fmt.Errorf("git can't read %q", e.path)
	}
	if _, err := io.CopyN(to, b.answers, e.size); err != nil {
		return err
	}
	_, err = b.answers.Discard(len("\n"))
	return err
}

func (b *blobReader) close() {
	_ = b.cmd.Process.Kill() // It only reads, and may be in the middle of an answer.
	_ = b.cmd.Wait()
}
