package host

import (
	"context"
	"errors"
	"strings"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// ResticPasswords returns the restic passwords that the host stores under names that begin with prefix.
func (h *Host) ResticPasswords(ctx context.Context, prefix string) ([]string, error) {
	if prefix == "" || strings.ContainsAny(prefix, "/\x00\n") {
		return nil, errors.New("host: " + prefix + " is not a valid password name")
	}
	out, err := h.Output(ctx, ssh.Command{
		Script: scripts.ListResticPasswords, Args: []string{h.pool.stateDir(), prefix}, Root: true,
	})
	return strings.Fields(out), h.refused(err)
}
