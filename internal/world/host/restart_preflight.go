package host

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// InstallPreparation is a shell command that prepares the installation of a Docker version.
type InstallPreparation struct {
	Version, Command string
	Timeout          time.Duration
}

// NeedsReboot asks needs-restarting whether the host's updates need a reboot. It returns an error if that is not known.
func (h *Host) NeedsReboot(ctx context.Context) (bool, error) {
	out, err := h.Output(ctx, ssh.Command{Script: scripts.AskNeedsRestarting, Root: true})
	if err != nil {
		return false, err
	}
	return parseNeedsRestarting(out)
}

// parseNeedsRestarting also reads the text, because dnf exits with 1 both for a required reboot and for an error.
func parseNeedsRestarting(out string) (bool, error) {
	switch {
	case strings.HasSuffix(out, "\nexit=0\n"):
		return false, nil
	case strings.HasSuffix(out, "\nexit=1\n") && strings.Contains(out, "Reboot is required"):
		return true, nil
	}
	return false, errors.New("needs-restarting is missing or has failed")
}

// PrepareInstall runs a preparation in a transient systemd unit, and returns how it has ended.
func (h *Host) PrepareInstall(ctx context.Context, r Restart, p InstallPreparation) (state.RestartStatus, error) {
	status, _, err := h.runPreparation(ctx, r, p)
	return status, err
}

// CheckInstallCommand returns why an installation could not start a command, or "". The check runs in a systemd unit
// too, because an SSH session has another PATH and another working directory.
func (h *Host) CheckInstallCommand(ctx context.Context, r Restart, command string) (problem string, err error) {
	status, output, err := h.runPreparation(ctx, r, InstallPreparation{Command: CommandCheck(command), Timeout: time.Minute})
	if err != nil || status.Install == state.InstallSucceeded {
		return "", err
	}
	return cmp.Or(strings.Join(output, " "), "the check of its program has not finished"), nil
}

func (h *Host) runPreparation(ctx context.Context, r Restart, p InstallPreparation) (state.RestartStatus, []string, error) {
	if err := r.validate(); err != nil {
		return state.RestartStatus{}, nil, err
	}
	out, err := h.Output(ctx, ssh.Command{Script: scripts.RunPreparation, Root: true, Args: []string{
		h.pool.stateDir(), r.MachineID, r.Cluster, strconv.FormatUint(r.Token, 10),
		p.Version, p.Command, scripts.InstallUnit, strconv.Itoa(int(p.Timeout.Seconds())),
	}})
	if err != nil {
		return state.RestartStatus{}, nil, h.refused(err)
	}
	return parseRestartStatus(out)
}

// CommandCheck returns a shell script that fails, and prints why, if a shell command can't be started. The script does
// not run the command.
func CommandCheck(command string) string {
	program, script := firstProgram(command)
	args := lists.Map([]string{command, program, script}, scripts.Quote)
	return "set -- " + strings.Join(args, " ") + "\n" + scripts.CheckCommand
}

const (
	literalWord = `[\w./][\w./+@:,-]*`
	// literalAssignment matches the assignment of a value without expansions.
	literalAssignment = `\w+=(?:[\w./+@:,=-]*|'[^']*'|"[\w\s./+@:,=-]*")`
	// scriptOption matches a shell's option after which the first operand is still a script, unlike -c and -s.
	scriptOption = `-[aCefnuvx]*o\s+\w+|-[aCefnuvx]+|--`
)

var (
	// firstCommandPattern matches the start of a command: assignments and wrappers that don't affect where its program
	// is found, an optional shell with its options, and a literal word.
	firstCommandPattern = regexp.MustCompile(`^\s*(?:(?:` + literalAssignment + `|exec|env|sudo)\s+)*` +
		`(?:((?:/usr)?(?:/bin/)?(?:ba|da)?sh)\s+(?:(?:` + scriptOption + `)\s+)*)?` +
		`(` + literalWord + `)(?:\s*$|\s*[;&|]|\s+[^\s(])`)
	// fallbackPattern matches an alternative, which may succeed without the first program, unless it only exits.
	fallbackPattern = regexp.MustCompile(`\|\|\s*(\w*)`)
)

// firstProgram returns the program that a shell command starts first, and the script that it passes to that program if
// that is a shell. It returns "" for what it can't be sure of. Later programs may be provided by the earlier ones.
func firstProgram(command string) (program, script string) {
	match := firstCommandPattern.FindStringSubmatch(command)
	if match == nil || strings.Contains(match[0], "PATH=") {
		return "", ""
	}
	for _, fallback := range fallbackPattern.FindAllStringSubmatch(command, -1) {
		if fallback[1] != "exit" {
			return "", ""
		}
	}
	if shell := match[1]; shell != "" {
		return shell, match[2]
	}
	return match[2], ""
}
