package host

import (
	"context"
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// SaveContainerDefinitions stores the definitions of stopped containers on the host. lines has one definition per line,
// in the order of names. The definitions may contain passwords.
func (h *Host) SaveContainerDefinitions(ctx context.Context, names []string, lines string) error {
	_, err := h.runContainerDefinitionsScript(ctx, "keep", names, lines)
	return err
}

// ReadContainerDefinitions returns the stored definitions of the named containers, one per line. It skips a name that has none.
func (h *Host) ReadContainerDefinitions(ctx context.Context, names []string) (string, error) {
	return h.runContainerDefinitionsScript(ctx, "print", names, "")
}

// DeleteContainerDefinitions deletes the stored definitions of the named containers from the host.
func (h *Host) DeleteContainerDefinitions(ctx context.Context, names []string) error {
	_, err := h.runContainerDefinitionsScript(ctx, "forget", names, "")
	return err
}

// isPlainFileName reports whether name can be used as the name of a visible file in a directory.
func isPlainFileName(name string) bool {
	return name != "" && name[0] != '.' && !strings.Contains(name, "/")
}

func (h *Host) runContainerDefinitionsScript(
	ctx context.Context, action string, names []string, input string,
) (string, error) {
	if len(names) == 0 {
		return "", nil
	}
	for _, name := range names {
		if !isPlainFileName(name) {
			return "", fmt.Errorf("%q is not a valid container name", name)
		}
	}
	args := append([]string{h.pool.stateDir(), action}, names...)
	out, err := h.Output(ctx, ssh.Command{
		Script: scripts.ManageContainerDefinitions, Args: args, Stdin: strings.NewReader(input), Root: true,
	})
	return out, h.refused(err)
}
