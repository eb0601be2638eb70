package host

import (
	"context"
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// KeepStopped stores the definitions of containers, one line for each name. They hold passwords.
func (h *Host) KeepStopped(ctx context.Context, names []string, lines string) error {
	_, err := h.stopped(ctx, "keep", names, lines)
	return err
}

// Stopped returns the lines that KeepStopped has stored for any of the names.
func (h *Host) Stopped(ctx context.Context, names []string) (string, error) {
	return h.stopped(ctx, "print", names, "")
}

// ForgetStopped removes the definitions of containers.
func (h *Host) ForgetStopped(ctx context.Context, names []string) error {
	_, err := h.stopped(ctx, "forget", names, "")
	return err
}

func (h *Host) stopped(ctx context.Context, action string, names []string, input string) (string, error) {
	if len(names) == 0 {
		return "", nil
	}
	for _, name := range names {
		if name == "" || name[0] == '.' || strings.Contains(name, "/") {
			return "", fmt.Errorf("%q is no name of a container", name)
		}
	}
	args := append([]string{h.pool.stateDir(), action}, names...)
	out, err := h.Output(ctx, ssh.Command{Script: scripts.Stopped, Args: args, Stdin: strings.NewReader(input), Root: true})
	return out, h.refused(err)
}
