package ci

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/google/shlex"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/savedtext"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/forge"
)

const (
	requestsDirectory = "requests"
	maxRequestBytes   = 4000
)

// booleanFlags lists the flags whose value is a boolean. In other flags, a value such as 1 or f may be a name.
var booleanFlags = []string{"backup", "create", "cut-over", "reboot", "replace-credentials"}

// Request is a list of flags for plan and apply. It is never passed to a shell.
type Request []string

// String returns the flags as text that parseRequest accepts.
func (r Request) String() string { return strings.Join(lists.Map(r, words.Argument), " ") }

// canonicalFlags returns the flags as a sorted set of NAME=VALUE, independent of their order and spelling. It includes
// -approve only if the request has no other flag.
func (r Request) canonicalFlags() []string {
	var goals, approvals []string
	for i := 0; i < len(r); i++ {
		name, value, hasValue := strings.Cut(strings.TrimLeft(r[i], "-"), "=")
		isValueNext := !hasValue && i+1 < len(r) && !strings.HasPrefix(r[i+1], "-")
		if isValueNext {
			i++
			value = r[i]
		}
		if isSet, err := strconv.ParseBool(value); err == nil && slices.Contains(booleanFlags, name) {
			if !isSet {
				continue
			}
			value = ""
		}
		flags := lists.Map(strings.Split(cmp.Or(value, "true"), ","), func(v string) string { return name + "=" + v })
		switch name {
		case "auto-approve", "skip-backup": // These flags do not change which data is restored.
		case "approve":
			approvals = append(approvals, flags...)
		default:
			goals = append(goals, flags...)
		}
	}
	if len(goals) == 0 {
		return lists.SortedUnique(approvals)
	}
	return lists.SortedUnique(goals)
}

func (r Request) isEquivalent(other Request) bool {
	return slices.Equal(r.canonicalFlags(), other.canonicalFlags())
}

// requestAfterInterruption returns the request that finishes r after an interruption without repeating it. That is the empty
// request for a restore, and otherwise r.
func (r Request) requestAfterInterruption() Request {
	if slices.ContainsFunc(r.canonicalFlags(), func(goal string) bool { return strings.HasPrefix(goal, "restore=") }) {
		return nil
	}
	return r
}

// parseRequest splits text into flags. It also accepts a whole command, as requeen's messages print it.
func parseRequest(text string) (Request, error) {
	if len(text) > maxRequestBytes {
		return nil, fmt.Errorf("the request is longer than %d bytes", maxRequestBytes)
	}
	request, err := shlex.Split(text)
	if err != nil {
		return nil, fmt.Errorf("the request can't be split into flags: %w", err)
	}
	if len(request) > 0 && request[0] == "requeen" {
		request = request[1:]
	}
	if len(request) > 0 && (request[0] == "plan" || request[0] == "apply") {
		request = request[1:]
	}
	return request, nil
}

// findAddedOrEditedRequestFiles returns the request files that a pull request adds or edits, and that the tree in
// root still has.
func (r *Runner) findAddedOrEditedRequestFiles(ctx context.Context, root string, number int64) ([]string, error) {
	return r.findChangedRequestFiles(ctx, root, number, func(file forge.ChangedFile) bool { return file.HasNewContent })
}

// renamedRequestMessage explains why a renamed request file is ignored. Git also shows a new request as a rename if the
// pull request deletes an old one with the same text.
const renamedRequestMessage = "**A renamed file is not a new request.** To run its flags again, add a comment line to it:"

func isOnlyRenamed(file forge.ChangedFile) bool {
	return !file.HasNewContent && file.PreviousPath != ""
}

// findChangedRequestFiles returns the request files whose change in a pull request matches, and that the tree in
// root still has. The paths are relative to the configuration's directory.
func (r *Runner) findChangedRequestFiles(
	ctx context.Context, root string, number int64, matches func(forge.ChangedFile) bool,
) (files []string, err error) {
	changed, err := r.Forge.ChangedFiles(ctx, number)
	for _, change := range lists.Filter(changed, matches) {
		if !r.isRequestFile(change.Path) {
			continue
		}
		if _, err := os.Lstat(filepath.Join(root, change.Path)); !errors.Is(err, fs.ErrNotExist) {
			files = append(files, strings.TrimPrefix(change.Path, r.ConfigDir+"/"))
		}
	}
	return files, err
}

// isRequestFile reports whether a path in the repository holds a request.
func (r *Runner) isRequestFile(name string) bool {
	isMarkdownOrHidden := path.Ext(name) == ".md" || strings.HasPrefix(path.Base(name), ".")
	return strings.HasPrefix(name, path.Join(r.ConfigDir, requestsDirectory)+"/") && !isMarkdownOrHidden
}

// readSingleRequestFile parses the only file in files. It returns nil if there is none, and an error if there are several.
func (r *Runner) readSingleRequestFile(root string, files []string) (Request, error) {
	if len(files) == 0 {
		return nil, nil
	}
	if len(files) > 1 {
		return nil, fmt.Errorf("a pull request can have only one request, but this one has %s", words.List(files))
	}
	tree, err := os.OpenRoot(root) // No link leads out of it.
	if err != nil {
		return nil, err
	}
	defer tree.Close()
	name := path.Join(r.ConfigDir, files[0])
	if info, err := tree.Lstat(name); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", files[0])
	}
	data, err := tree.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return parseRequest(string(savedtext.ToUTF8(data)))
}
