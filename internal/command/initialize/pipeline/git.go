package pipeline

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// gitRootOrFallbackDir returns the root of the Git repository that contains dir, which is absolute and need not exist. Without a
// repository, it returns the working directory if that contains dir, and otherwise dir.
func gitRootOrFallbackDir(dir string) string {
	for at := dir; at != filepath.Dir(at); at = filepath.Dir(at) {
		if _, err := os.Lstat(filepath.Join(at, ".git")); err == nil {
			return at
		}
	}
	if here, err := os.Getwd(); err == nil && isWithinDirectory(here, dir) {
		return here
	}
	return dir
}

func isWithinDirectory(dir, path string) bool {
	relative, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(relative)
}

// defaultBranch returns the name of the repository's default branch. If the clone has not recorded that of its origin,
// the result is a guess from the local branches.
func defaultBranch(ctx context.Context, root string) string {
	git := func(args ...string) string {
		out, _ := exec.CommandContext(ctx, "git", append([]string{"-C", root}, args...)...).Output()
		return strings.TrimSpace(string(out))
	}
	return cmp.Or(
		strings.TrimPrefix(git("symbolic-ref", "--short", "refs/remotes/origin/HEAD"), "origin/"),
		git("for-each-ref", "--count=1", "--format=%(refname:short)", "refs/heads/main", "refs/heads/master"),
		git("branch", "--show-current"),
		"main")
}
