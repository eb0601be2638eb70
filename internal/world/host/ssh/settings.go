package ssh

import (
	"context"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// settings returns the options that ssh would use with these arguments, by their names in lower case.
// It connects to nobody.
func (p *Pool) settings(ctx context.Context, args ...string) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, max(p.o.ConnectTimeout, silence))
	defer cancel()
	cmd := exec.CommandContext(ctx, p.o.Program, append([]string{"-G"}, args...)...)
	cmd.WaitDelay = time.Second
	out, _ := cmd.Output() // the connection reports a faulty configuration
	settings := map[string]string{}
	for line := range strings.Lines(string(out)) {
		if name, value, _ := strings.Cut(strings.TrimSpace(line), " "); value != "none" {
			settings[name] = value
		}
	}
	return settings
}

// settings returns what the user's configuration says of the host.
func (h *Host) settings(ctx context.Context) map[string]string {
	return h.pool.settings(ctx, h.loginArgs()...)
}

// loginArgs are the arguments with which the user would log in.
func (h *Host) loginArgs(options ...string) (args []string) {
	if config := h.pool.o.SSHConfig; config != "" {
		if full, err := filepath.Abs(config); err == nil && config != "none" { // the user's shell may be elsewhere
			config = full
		}
		args = append(args, "-F", config)
	}
	if h.via != "" {
		args = append(args, "-J", h.via)
	}
	if h.target.Port != 0 {
		args = append(args, "-p", strconv.Itoa(h.target.Port))
	}
	return append(append(args, options...), h.target.destination())
}

// loginCommand is the command by which the user repeats the connection.
func (h *Host) loginCommand(options ...string) string {
	return "ssh " + strings.Join(lists.Map(h.loginArgs(options...), words.Argument), " ")
}

// acceptCommand is the command that shows the host's key and asks whether to record it. Unlike ssh-keyscan
// it knows aliases, jump hosts and the file for the key.
func (h *Host) acceptCommand(ctx context.Context) string {
	var options []string
	settings := h.settings(ctx)
	if settings["stricthostkeychecking"] != "ask" {
		options = append(options, "-o", "StrictHostKeyChecking=ask")
	}
	if settings["batchmode"] == "yes" {
		options = append(options, "-o", "BatchMode=no")
	}
	return h.loginCommand(options...) + " true"
}
