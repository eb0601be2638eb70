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

// effectiveSSHOptions returns the options that ssh would use if it were run with args, by their lower-case names. It
// runs ssh -G, which opens no connection.
func (p *Pool) effectiveSSHOptions(ctx context.Context, args ...string) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, max(p.o.ConnectTimeout, silence))
	defer cancel()
	cmd := exec.CommandContext(ctx, p.o.Program, append([]string{"-G"}, args...)...)
	cmd.WaitDelay = time.Second
	out, _ := cmd.Output() // An invalid configuration is reported later, by the connection.
	settings := map[string]string{}
	for line := range strings.Lines(string(out)) {
		if name, value, _ := strings.Cut(strings.TrimSpace(line), " "); value != "none" {
			settings[name] = value
		}
	}
	return settings
}

// effectiveSSHOptions returns the options that the user's SSH configuration yields for the host, by their lower-case
// names.
func (h *Host) effectiveSSHOptions(ctx context.Context) map[string]string {
	return h.pool.effectiveSSHOptions(ctx, h.manualLoginArgs()...)
}

// manualLoginArgs returns the ssh arguments with which the user would log in to the host by hand. options are inserted
// before the destination.
func (h *Host) manualLoginArgs(options ...string) (args []string) {
	if config := h.pool.o.SSHConfig; config != "" {
		// The path is made absolute, because the user's shell may be in another directory.
		if full, err := filepath.Abs(config); err == nil && config != "none" {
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

// manualLoginCommand returns the ssh command line with which the user can try the connection by hand.
func (h *Host) manualLoginCommand(options ...string) string {
	return "ssh " + strings.Join(lists.Map(h.manualLoginArgs(options...), words.Argument), " ")
}

// acceptHostKeyCommand returns the ssh command line that shows the host's key and asks the user whether to record it.
// Unlike ssh-keyscan, it respects aliases, jump hosts and the configured known_hosts file.
func (h *Host) acceptHostKeyCommand(ctx context.Context) string {
	var options []string
	settings := h.effectiveSSHOptions(ctx)
	if settings["stricthostkeychecking"] != "ask" {
		options = append(options, "-o", "StrictHostKeyChecking=ask")
	}
	if settings["batchmode"] == "yes" {
		options = append(options, "-o", "BatchMode=no")
	}
	return h.manualLoginCommand(options...) + " true"
}
