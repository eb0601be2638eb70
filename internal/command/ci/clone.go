package ci

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/command/ci/internal/isolated"
)

// Commits provides the repository's commits as data.
type Commits interface {
	// History fetches a commit, and returns it with its newest first parents, newest first.
	History(ctx context.Context, commit string) ([]string, error)
	// TestMerge fetches head, and returns the tree that its merge into base would have.
	TestMerge(ctx context.Context, base, head string) (tree string, err error)
	// Unpack writes the configuration's directory of a commit or tree below the empty directory root.
	Unpack(ctx context.Context, tree, configDir, root string) error
}

const (
	maxHistoryLength = 200
	lockPollInterval = 200 * time.Millisecond
	gitTimeout       = 10 * time.Minute
)

var (
	errCannotMerge = errors.New("the branch conflicts with the default branch. Resolve the conflicts, and push again")
	commitPattern  = regexp.MustCompile(`^[0-9a-f]{40,64}$`)
)

// Clone implements Commits with a local Git repository. It neither reads nor changes the work tree.
type Clone struct {
	gitDir, token string
	// lock keeps other passes in the same clone waiting.
	lock *os.File
}

// OpenClone opens the clone around the working directory, once no other pass uses it. It also returns the working
// directory relative to the clone's root.
func OpenClone(ctx context.Context, token string) (c *Clone, configDir string, err error) {
	c = &Clone{token: token}
	found, err := c.git(ctx, "rev-parse", "--absolute-git-dir", "--show-prefix")
	if err != nil {
		return nil, "", newDiagnostic("The configuration is not in a Git clone", err.Error(),
			"run requeen ci in a clone of the repository")
	}
	c.gitDir, configDir, _ = strings.Cut(found, "\n")
	if c.lock, err = os.OpenFile(filepath.Join(c.gitDir, "requeen-pass"), os.O_CREATE|os.O_RDONLY, 0o600); err != nil {
		return nil, "", err
	}
	for {
		err := syscall.Flock(int(c.lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return c, path.Clean(configDir), nil
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) || ctx.Err() != nil {
			return nil, "", errors.Join(err, c.Close())
		}
		time.Sleep(lockPollInterval)
	}
}

// Close lets the next pass start.
func (c *Clone) Close() error { return c.lock.Close() }

func (c *Clone) git(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, gitTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.Dir, cmd.WaitDelay = c.gitDir, time.Second
	cmd.Env = append(os.Environ(), "GIT_TERMINAL_PROMPT=0")
	if args[0] == "fetch" { // All forges accept a token as the password of any user.
		credentials := base64.StdEncoding.EncodeToString([]byte("x-access-token:" + c.token))
		cmd.Env = append(cmd.Env, "GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=http.extraHeader",
			"GIT_CONFIG_VALUE_0=Authorization: Basic "+credentials)
	}
	if c.gitDir != "" {
		cmd.Env = append(cmd.Env, "GIT_DIR="+c.gitDir)
	}
	var problem strings.Builder
	cmd.Stderr = &problem
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s has failed (%w): %s", args[0], err, strings.TrimSpace(problem.String()))
	}
	return strings.TrimSpace(string(out)), nil
}

// fetch gets a commit with all its ancestors. The reference tells the next fetch what the clone already has.
func (c *Clone) fetch(ctx context.Context, commit, reference string) error {
	if !commitPattern.MatchString(commit) {
		return fmt.Errorf("the forge names %q as a commit", commit)
	}
	args := []string{"fetch", "--quiet", "--no-tags", "--no-recurse-submodules", "--no-auto-gc"}
	if _, err := os.Stat(filepath.Join(c.gitDir, "shallow")); err == nil {
		args = append(args, "--unshallow")
	}
	_, err := c.git(ctx, append(args, "origin", "+"+commit+":refs/requeen/"+reference)...)
	return err
}

// History implements Commits.
func (c *Clone) History(ctx context.Context, commit string) ([]string, error) {
	if err := c.fetch(ctx, commit, "default"); err != nil {
		return nil, err
	}
	commits, err := c.git(ctx, "rev-list", "--first-parent", fmt.Sprint("--max-count=", maxHistoryLength), commit)
	return strings.Fields(commits), err
}

// TestMerge implements Commits.
func (c *Clone) TestMerge(ctx context.Context, base, head string) (string, error) {
	if err := c.fetch(ctx, head, "pull"); err != nil {
		return "", err
	}
	tree, err := c.git(ctx, "merge-tree", "--write-tree", "--allow-unrelated-histories", base, head)
	const conflictStatus, usageStatus = 1, 129
	exit, hasExited := errors.AsType[*exec.ExitError](err)
	switch {
	case hasExited && exit.ExitCode() == conflictStatus:
		return "", errCannotMerge
	case hasExited && exit.ExitCode() == usageStatus:
		return "", errors.New("this version of Git has no test merges. Install Git 2.38 or newer")
	}
	return tree, err
}

// Unpack implements Commits.
func (c *Clone) Unpack(ctx context.Context, tree, configDir, root string) error {
	ctx, cancel := context.WithTimeout(ctx, gitTimeout)
	defer cancel()
	return isolated.Unpack(ctx, c.gitDir, tree, configDir, root)
}

// isFaultOfFiles reports whether an error is caused by a commit's content, and not by this machine.
func isFaultOfFiles(err error) bool {
	return errors.Is(err, errCannotMerge) || errors.Is(err, isolated.ErrRefused)
}

// unpack writes the configuration of a tree into a directory below WorkDir, whose earlier content it removes.
func (r *Runner) unpack(ctx context.Context, tree, name string) (root string, err error) {
	root = filepath.Join(r.WorkDir, name)
	if err := errors.Join(os.RemoveAll(root), os.Mkdir(root, 0o700)); err != nil {
		return "", err
	}
	return root, r.Commits.Unpack(ctx, tree, r.ConfigDir, root)
}

// trust makes a tree the configuration with which Cluster reaches the hosts. The tree must belong to the default
// branch, or a maintainer must have allowed it.
func (r *Runner) trust(ctx context.Context, tree string) (err error) {
	if tree == r.trustedTree {
		return nil
	}
	r.trustedTree = ""
	if r.trustedRoot, err = r.unpack(ctx, tree, "trusted"); err != nil {
		return err
	}
	if err := r.Cluster.UseDirectory(filepath.Join(r.trustedRoot, r.ConfigDir)); err != nil {
		return err
	}
	r.trustedTree = tree
	return nil
}
