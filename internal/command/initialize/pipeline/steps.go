package pipeline

import (
	"fmt"
	"path"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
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

// addSetupInstructions adds everything that a new workflow needs, in the order in which to do it.
func (s *Setup) addSetupInstructions(cfg *schema.Config) {
	w := s.workflow
	s.addUserInstruction("if nobody else reviews your changes, write -approval=merge in %s",
		words.List(lists.Filter(s.result.WrittenPaths, func(file string) bool {
			return file == w.jobPath() || strings.HasSuffix(file, ".service")
		})))
	s.addUserInstruction("commit the files, and get them into %[1]s. Then protect %[1]s: allow no direct push,\n"+
		"and require an approval that a new commit dismisses", w.Branch)
	const needs = "It needs Linux 5.13 with Landlock, Git 2.38, ssh%s and restic, and must reach the hosts and the backups"
	switch {
	case w.IsTimer:
		s.addUserInstruction("install requeen on the runner: a machine outside the swarm that runs no other CI job.\n"+
			needs+".\nThere: sudo useradd --system --create-home requeen-ci", "")
		s.addSecretsInstruction("write NAME=VALUE lines to /etc/requeen-ci/" + w.Name() + ".env there, readable only by root.\n" +
			"The files with the keys must be readable only by requeen-ci:")
		s.addUserInstruction("copy %[1]s/%[2]s* to /etc/systemd/system there, then:\n"+
			"sudo systemctl enable --now %[2]s.timer %[2]s-drift.timer", unitsDirectory, w.Name())
	case w.Forge == GitHub:
		s.addUserInstruction("register a runner with the label swarm, outside the swarm. A branch's job can ask for it,\n"+
			"so make it ephemeral, with a new machine for each job and no key on that machine.\n"+needs, ", curl")
		s.addSecretsInstruction("create the environment " + w.Name() + ", and select " + w.Branch +
			" as its only deployment branch.\nCreate these secrets in that environment, and not in the repository:")
	default:
		s.addUserInstruction("register a protected runner with the tag swarm, outside the swarm and for this project only.\n"+
			needs, ", curl")
		s.addSecretsInstruction("create these protected CI/CD variables. Give REQUEEN_SSH_KEY and REQUEEN_IDENTITY the type\n" +
			"File and the visibility Visible. Mask the others, if they have at least 8 characters:")
		s.addUserInstruction("allow pipeline variables only for Maintainers. Protected branches and tags get the secrets,\n"+
			"so let only Maintainers create or change any other than %s", w.Branch)
		s.addUserInstruction("create two pipeline schedules for %s: one every five minutes, which plans the merge requests,\n"+
			"and a daily one with the variable REQUEEN_CHECK_DRIFT=true. Keep your other jobs out of both", w.Branch)
	}
	s.addRunnerInstructions(cfg)
	status := path.Join("requeen", w.Dir)
	s.addUserInstruction("open a pull request: its comment shows the plan. Branch rules can require the status %s", status)
}

func (s *Setup) addSecretsInstruction(text string) {
	for _, secret := range s.workflow.Secrets {
		const nameWidth = 24
		description := strings.ReplaceAll(secret.Description, "\n", "\n   "+strings.Repeat(" ", nameWidth))
		text += fmt.Sprintf("\n  %-*s %s", nameWidth, secret.Name, description)
	}
	s.addUserInstruction("%s", text)
}

// addRunnerInstructions adds instructions for the files and connections that the configuration takes from this machine.
func (s *Setup) addRunnerInstructions(cfg *schema.Config) {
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
