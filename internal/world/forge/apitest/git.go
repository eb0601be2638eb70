package apitest

import (
	"os"
	"os/exec"
	"strings"
)

// KeepInGit gives the server a real Git repository, and returns an empty clone of it. From now on, each commit holds
// the files that dir has at that moment. The default branch starts anew.
func (s *Server) KeepInGit(dir string) (clone string) {
	origin, clone := s.t.TempDir(), s.t.TempDir()
	git := func(args ...string) string {
		cmd := exec.Command("git", append([]string{"-c", "user.name=author", "-c", "user.email=author@localhost"}, args...)...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null")
		out, err := cmd.CombinedOutput()
		if err != nil {
			s.t.Fatalf("git %q: %v\n%s", args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	git("init", "--quiet", "--bare", origin)
	git("init", "--quiet", clone)
	git("-C", clone, "remote", "add", "origin", "file://"+origin)
	s.Commit = func(parents ...string) string {
		git("--git-dir", origin, "--work-tree", dir, "add", "--all")
		args := []string{"--git-dir", origin, "commit-tree", "-m", s.newName(), git("--git-dir", origin, "write-tree")}
		for _, parent := range parents {
			args = append(args, "-p", parent)
		}
		return git(args...)
	}
	s.Main = s.Commit()
	s.History = []string{s.Main}
	return clone
}
