package pipeline

import (
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/schema"
)

// addUserInstruction adds an instruction to the list of what the user has to do next.
func (s *Setup) addUserInstruction(format string, args ...any) {
	s.result.UserInstructions = append(s.result.UserInstructions, fmt.Sprintf(format, args...))
}

func (s *Setup) addHostKeyInstructions(keys hostKeyMergeResult, file string) {
	if len(keys.hostsWithoutKey) > 0 {
		s.addUserInstruction("your SSH client has no host key for %s, so jobs can't connect.\n"+
			"Log in once with ssh and check the fingerprint, then: %s", words.List(keys.hostsWithoutKey), s.initCommand())
	}
	if len(keys.hostsWithChangedKey) > 0 {
		s.addUserInstruction("your SSH client has a different host key for %s than %s.\n"+
			"If a host was reinstalled, delete its lines in that file, then: %s",
			words.List(keys.hostsWithChangedKey), file, s.initCommand())
	}
	if len(keys.hostsNeedingUserConfig) > 0 {
		s.addUserInstruction("your SSH settings supply the user, address, port or jump host of %s.\n"+
			"Write USER@ADDRESS:PORT in the configuration, or put those settings in the runner's ~/.ssh/config",
			words.List(keys.hostsNeedingUserConfig))
	}
}

// addRunnerInstructions adds the instructions for setting up the runner, including the files and connections that the
// configuration takes from this machine.
func (s *Setup) addRunnerInstructions(cfg *schema.Config) {
	programs := "git, ssh, curl and restic"
	if s.options.Forge == Gitea || s.options.Forge == Forgejo {
		programs = "node, " + programs
	}
	label := "label"
	if s.options.Forge == GitLab {
		label = "tag"
	}
	s.addUserInstruction("register a runner for this repository only, outside the swarm, with the %s swarm.\n"+
		"The runner needs %s, and must reach the hosts and the backups", label, programs)
	for _, n := range cfg.Nodes {
		if n.Connection.Local {
			s.addUserInstruction("in a job, the local connection of node %s would connect to the runner itself.\n"+
				`Replace it: connection { ssh = "USER@HOST" }`, n.Name)
		}
	}
	for _, r := range cfg.Repositories {
		if path, isDirectory := strings.CutPrefix(r.URL, "file://"); isDirectory {
			s.addUserInstruction("mount repository %q on the runner, at %s", r.Name, path)
		} else if usual, _ := StorageEnvNames(r.URL); usual == nil && !strings.HasPrefix(r.URL, "sftp:") {
			s.addUserInstruction("give the runner's user the credentials for repository %q", r.Name)
		}
		if r.SignKeyFile != "" {
			s.addUserInstruction("copy the signing key to the runner, at %s", r.SignKeyFile)
		}
		if isWithinDirectory(s.gitRoot, r.Identity) {
			s.addUserInstruction("add %s to .gitignore, because that key decrypts all backups", r.Identity)
		}
	}
	for _, file := range cfg.Outside.Unneeded {
		s.addUserInstruction("the configuration reads a key from %s. Do not commit that file: read the key with env()", file)
	}
}

// addForgeInstructionsAndWarning adds the instructions for the forge's settings, and sets the warning about who can
// reach the hosts.
func (s *Setup) addForgeInstructionsAndWarning() {
	secrets := "create these secrets in the repository's settings for Actions:"
	forks := "A fork gets no secrets, but can edit the workflow to ask for the swarm's runner.\n"
	cancellation := ""
	switch s.options.Forge {
	case GitHub:
		forks += "Keep the repository private, and turn off workflows from forks."
	case GitLab:
		secrets = "create these CI/CD variables, not protected, since merge requests need them.\n" +
			"Give REQUEEN_SSH_KEY and REQUEEN_IDENTITY the type File and the visibility Visible.\n" +
			"Mask the others, except values of fewer than 8 characters, which GitLab can't mask:"
		forks = "Never run a fork's pipeline in this project: it would get the variables and the runner."
		s.addUserInstruction("create a daily pipeline schedule for %s, which checks for drift", s.workflow.Branch)
		s.addUserInstruction(
			"in the settings for CI/CD variables, allow pipeline variables for Maintainers: manual runs need them")
		s.addUserInstruction(
			"on GitLab.com's Free tier, which has no project access tokens, use a bot account's token as REQUEEN_CI_TOKEN")
		s.addUserInstruction("give your existing jobs rules that keep them out of merge request, schedule and web pipelines")
	default:
		forks += "Keep the repository private, and never approve a fork's run unless you trust its author with the hosts."
		cancellation = "\nA push to " + s.workflow.Branch + " cancels the job of the previous merge. " +
			"Wait for that job before you merge again."
	}
	for _, secret := range s.workflow.Secrets {
		secrets += fmt.Sprintf("\n  %-22s %s", secret.Name, secret.Description)
	}
	s.addUserInstruction("%s", secrets)
	s.addUserInstruction("if nobody else reviews your changes, write -approval=merge in %s", s.workflow.path())
	s.result.HostAccessWarning = "Whoever can push a branch can then reach the hosts as root and read the backups, without a review.\n" +
		forks + cancellation
}
