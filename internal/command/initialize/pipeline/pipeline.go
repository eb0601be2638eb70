// Package pipeline implements requeen init -ci. It writes the workflow that runs requeen ci, the checksum of the
// archive that jobs install, and the hosts' keys. It also lists what is left to set up. It contacts neither a forge nor
// a host.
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
	// HostAccessWarning says who can reach the hosts through CI. It is "" unless the workflow is new.
	HostAccessWarning string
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
	s.workflow = workflow{Forge: o.Forge, Dir: dir, Branch: defaultBranch(ctx, s.gitRoot)}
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

// Write writes the CI files. It changes neither an existing workflow nor the host keys that are already committed.
func (s *Setup) Write(ctx context.Context, cfg *schema.Config) (Result, error) {
	s.workflow.Secrets = requiredSecrets(cfg, s.options.Forge)
	keysFile := filepath.Join(s.workflow.Dir, knownHostsFile)
	keys, err := mergeUserTrustedHostKeys(ctx, sshTargets(cfg), filepath.Join(s.gitRoot, keysFile))
	if err != nil {
		return Result{}, err
	}
	err = errors.Join(s.createWorkflowOrAdviseEdits(), s.createOrAdviseGitLabInclude(), s.writeArchivePinFile(),
		s.writeFileIfChanged(keysFile, keys.fileContent))
	if err != nil {
		return Result{}, err
	}
	s.addHostKeyInstructions(keys, keysFile)
	isNew := slices.Contains(s.result.WrittenPaths, s.workflow.path())
	if isNew {
		s.addRunnerInstructions(cfg)
		s.addForgeInstructionsAndWarning()
	}
	if len(s.result.WrittenPaths) > 0 {
		s.addUserInstruction("commit the files to a branch, and open a pull request for %s: its comment shows the plan",
			s.workflow.Branch)
	}
	return s.result, nil
}

// createWorkflowOrAdviseEdits creates the workflow. If the file exists, it adds instructions for whatever the file lacks.
func (s *Setup) createWorkflowOrAdviseEdits() error {
	path := s.workflow.path()
	existing, err := readFileOrEmpty(filepath.Join(s.gitRoot, path))
	switch {
	case err != nil:
		return err
	case existing == "":
		return s.writeFileIfChanged(path, s.workflow.render())
	case !strings.Contains(existing, " "+s.workflow.requeenArguments()):
		s.addUserInstruction("%s exists, and does not run requeen ci. Delete it, then: %s", path, s.initCommand())
	case s.options.Forge == GitLab: // GitLab passes all variables to every job, so no secret can be missing.
		if !strings.Contains(existing, "auto_cancel") {
			s.addUserInstruction("GitLab may cancel a merge job that waits for the runner. Add this line to %s:\n"+
				"workflow: { auto_cancel: { on_new_commit: none } }", path)
		}
	default:
		for _, secret := range s.workflow.Secrets {
			if !strings.Contains(existing, secret.Name+":") {
				s.addUserInstruction("create the secret %[1]s, and add it to env in %[2]s: %[1]s: ${{ secrets.%[1]s }}",
					secret.Name, path)
			}
		}
	}
	return nil
}

// createOrAdviseGitLabInclude creates the .gitlab-ci.yml that includes the workflow. If that file exists, it may have other
// jobs, so the user gets an instruction instead.
func (s *Setup) createOrAdviseGitLabInclude() error {
	const file = ".gitlab-ci.yml"
	if s.options.Forge != GitLab {
		return nil
	}
	const pattern = ".gitlab/requeen*.yml"
	existing, err := readFileOrEmpty(filepath.Join(s.gitRoot, file))
	switch {
	case err != nil:
		return err
	case existing == "":
		return s.writeFileIfChanged(file, "include: "+pattern+"\n")
	case !strings.Contains(existing, pattern) && !strings.Contains(existing, s.workflow.path()):
		s.addUserInstruction("add this to %s, whose stages must contain test: include: %s", file, pattern)
	}
	return nil
}

func (s *Setup) writeArchivePinFile() error {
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
