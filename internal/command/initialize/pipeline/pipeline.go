// Package pipeline implements requeen init -ci. It writes the workflow or the timer that runs requeen ci, the checksum
// of the archive that jobs install, and the hosts' keys. It also lists what is left to set up. It contacts neither a
// forge nor a host.
package pipeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/schema"
)

// Options are the inputs of init -ci.
type Options struct {
	// Forge is one of Forges.
	Forge string
	// Timer asks for a systemd timer instead of the forge's job. Gitea and Forgejo always get one.
	Timer bool
	// ConfigDir is the configuration's directory.
	ConfigDir string
	// ArchiveURL is the URL of the archive that jobs install. If it is "", the pinned archive stays. Without one, the
	// release of RunningVersion is pinned.
	ArchiveURL string
	// RunningVersion is the version of the running requeen.
	RunningVersion string
}

// Setup writes the CI files for one configuration.
type Setup struct {
	options Options
	// gitRoot is the root directory of the Git repository.
	gitRoot  string
	workflow workflow
	// archivePinLine is the line for archivePinFileName, or "" if no archive is known.
	archivePinLine string
	result         Result
}

// Result holds what init reports to the user.
type Result struct {
	// WrittenPaths lists the files that were created or changed, relative to the root of the Git repository.
	WrittenPaths []string
	// UserInstructions lists what the user has to do next.
	UserInstructions []string
}

// pathNeedsNoQuoting reports whether a path needs no quotes in YAML or in a shell.
var pathNeedsNoQuoting = regexp.MustCompile(`^[\w./-]+$`).MatchString

// Prepare checks the options and downloads the archive. It writes nothing.
func Prepare(ctx context.Context, o Options) (*Setup, error) {
	if !slices.Contains(Forges, o.Forge) {
		return nil, diag.Diagnostic{Severity: diag.Error, Summary: "-ci does not name a supported forge",
			Detail: "Nothing was written.", Remedy: "use -ci=github, -ci=gitlab, -ci=gitea or -ci=forgejo"}
	}
	dir, err := filepath.Abs(o.ConfigDir)
	if err != nil {
		return nil, err
	}
	s := &Setup{options: o, gitRoot: gitRootOrFallbackDir(dir)}
	if dir, err = filepath.Rel(s.gitRoot, dir); err != nil {
		return nil, err
	}
	if !pathNeedsNoQuoting(dir) {
		return nil, diag.Diagnostic{
			Severity: diag.Error, Summary: fmt.Sprintf("A workflow can't be named after the directory %q", dir),
			Detail: "Nothing was written.", Remedy: "use only letters, digits, dots, hyphens and underscores in its name",
		}
	}
	s.workflow = workflow{Forge: o.Forge, Dir: dir, Branch: defaultBranch(ctx, s.gitRoot), Approval: "review"}
	_, err = os.Stat(filepath.Join(s.gitRoot, s.workflow.servicePath()))
	s.workflow.IsTimer = o.Timer || o.Forge == Gitea || o.Forge == Forgejo || err == nil
	switch {
	case s.workflow.IsTimer && o.ArchiveURL != "":
		return nil, diag.Diagnostic{Severity: diag.Error, Summary: "A timer installs no archive",
			Detail: "It runs the requeen that is installed on its machine. Nothing was written.", Remedy: "remove -ci-archive"}
	case s.workflow.IsTimer:
		return s, nil
	}
	pinned, err := readFileOrEmpty(filepath.Join(s.gitRoot, archivePinFileName))
	if err != nil {
		return nil, err
	}
	if s.archivePinLine = pinLinePattern.FindString(pinned); s.archivePinLine == "" {
		o.ArchiveURL = cmp.Or(o.ArchiveURL, releaseURL(o.RunningVersion))
	}
	if o.ArchiveURL == "" {
		return s, nil
	}
	if s.archivePinLine, err = downloadAndBuildPinLine(ctx, o.ArchiveURL); err != nil {
		return nil, diag.Diagnostic{Severity: diag.Error, Summary: "Can't compute the checksum of the archive for CI",
			Detail: "Nothing was written: " + err.Error() + ".",
			Remedy: "pass the URL of a release's archive, or of one from make package: -ci-archive URL"}
	}
	return s, nil
}

// Write writes the CI files. It changes neither the host keys that are already committed, nor an existing workflow unless
// that is obsolete.
func (s *Setup) Write(ctx context.Context, cfg *schema.Config) (Result, error) {
	s.workflow.Secrets = requiredSecrets(cfg, s.workflow)
	keysFile := filepath.Join(s.workflow.Dir, knownHostsFile)
	keys, err := mergeUserTrustedHostKeys(ctx, sshTargets(cfg), filepath.Join(s.gitRoot, keysFile))
	if err != nil {
		return Result{}, err
	}
	if err := s.removeObsoleteJob(); err != nil {
		return Result{}, err
	}
	err = errors.Join(s.createWorkflowOrAdviseEdits(), s.createOrAdviseGitLabInclude(), s.writeArchivePinFile(),
		s.writeFileIfChanged(keysFile, keys.fileContent))
	if err != nil {
		return Result{}, err
	}
	s.addHostKeyInstructions(keys, keysFile)
	if isNew := slices.Contains(s.result.WrittenPaths, s.workflow.files()[0].path); isNew {
		s.addSetupInstructions(cfg)
	} else if len(s.result.WrittenPaths) > 0 {
		s.addUserInstruction("commit the files to a branch, and open a pull request for %s", s.workflow.Branch)
	}
	return s.result, nil
}

// removeObsoleteJob deletes the forge's job if a branch can use its secrets, or if the timer replaces it. The new
// workflow keeps its -approval.
func (s *Setup) removeObsoleteJob() error {
	path := s.workflow.jobPath()
	existing, err := readFileOrEmpty(filepath.Join(s.gitRoot, path))
	if err != nil || !s.workflow.isObsoleteJob(existing) {
		return err
	}
	if strings.Contains(existing, "-approval=merge") {
		s.workflow.Approval = "merge"
	}
	s.addUserInstruction("the old %s is replaced, and git diff shows any edits that it had.\n"+
		"Every branch may have read its secrets. Delete them and its runner, and replace all those keys", path)
	return os.Remove(filepath.Join(s.gitRoot, path))
}

// createWorkflowOrAdviseEdits creates the workflow. If it exists, it adds instructions for whatever the workflow lacks.
func (s *Setup) createWorkflowOrAdviseEdits() (err error) {
	files := s.workflow.files()
	path := files[0].path
	existing, err := readFileOrEmpty(filepath.Join(s.gitRoot, path))
	switch {
	case err != nil:
	case existing == "":
		for _, file := range files {
			err = errors.Join(err, s.writeFileIfChanged(file.path, file.text))
		}
	case !strings.Contains(existing, " "+s.workflow.requeenArguments()):
		s.addUserInstruction("%s exists, and does not run requeen ci. Delete it, then: %s", path, s.initCommand())
	case s.options.Forge == GitHub && !s.workflow.IsTimer: // The others get all variables without naming them.
		for _, secret := range s.workflow.Secrets {
			if !strings.Contains(existing, secret.Name+":") {
				s.addUserInstruction("create the secret %[1]s in the environment %[3]s, and add it to env in %[2]s: "+
					"%[1]s: ${{ secrets.%[1]s }}", secret.Name, path, s.workflow.Name())
			}
		}
	}
	return err
}

// createOrAdviseGitLabInclude creates the .gitlab-ci.yml that includes the workflow. If that file exists, it may have other
// jobs, so the user gets an instruction instead.
func (s *Setup) createOrAdviseGitLabInclude() error {
	const file = ".gitlab-ci.yml"
	if s.options.Forge != GitLab || s.workflow.IsTimer {
		return nil
	}
	const pattern = ".gitlab/requeen*.yml"
	existing, err := readFileOrEmpty(filepath.Join(s.gitRoot, file))
	switch {
	case err != nil:
		return err
	case existing == "":
		return s.writeFileIfChanged(file, "include: "+pattern+"\n")
	case !strings.Contains(existing, pattern) && !strings.Contains(existing, s.workflow.jobPath()):
		s.addUserInstruction("add this to %s, whose stages must contain test: include: %s", file, pattern)
	}
	return nil
}

func (s *Setup) writeArchivePinFile() error {
	if s.workflow.IsTimer {
		return nil
	}
	if s.archivePinLine == "" {
		s.addUserInstruction("this build of requeen is not a release, so jobs have no archive to install yet.\n"+
			"Build one with make package, put it where the runner can read it, then: %s -ci-archive URL", s.initCommand())
		return nil
	}
	return s.writeFileIfChanged(archivePinFileName, s.archivePinLine+"\n")
}

// writeFileIfChanged stores text in a file of the Git repository, and records the file as written. It skips a file that
// already has this text.
func (s *Setup) writeFileIfChanged(name, text string) error {
	path := filepath.Join(s.gitRoot, name)
	if existing, err := os.ReadFile(path); err == nil && string(existing) == text {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	s.result.WrittenPaths = append(s.result.WrittenPaths, name)
	return atomicfile.WriteMode(path, []byte(text), 0o644)
}

// initCommand returns the command that repeats this setup from the root of the Git repository.
func (s *Setup) initCommand() string {
	command := "requeen init -ci=" + s.options.Forge
	if s.workflow.Dir != "." {
		command += " -out " + words.Argument(s.workflow.Dir)
	}
	return command
}

// readFileOrEmpty returns the content of a file, or "" if the file does not exist.
func readFileOrEmpty(path string) (string, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return string(text), err
}
