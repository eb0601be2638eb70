package host

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/requeen/requeen/internal/base/egress"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// SealTestPort returns one of the host's ports that its seal refuses whatever it allows. seal_filter.sh has the range.
func SealTestPort() string { return fmt.Sprint(64900 + rand.IntN(100)) }

// InstallSeal makes the host's packet filter refuse the containers' connections to all but the allowed destinations,
// now and before each start of the engine's unit. If everything is allowed, it removes the filter.
func (h *Host) InstallSeal(ctx context.Context, g Guard, unit string, allowed []string) error {
	lines, err := allowedLines(allowed)
	if err = errors.Join(err, checkName("cluster", g.Cluster)); err != nil {
		return err
	}
	return h.refused(h.Run(ctx, ssh.Command{
		Script: scripts.InstallSeal, Stdin: strings.NewReader(scripts.SealFilter), Root: true,
		Args: []string{h.pool.stateDir(), g.MachineID, g.Cluster, fmt.Sprint(g.Token), unit, lines},
	}))
}

// allowedLines returns the last argument of seal_install.sh.
func allowedLines(allowed []string) (lines string, _ error) {
	for _, text := range allowed {
		d, err := egress.Parse(text)
		if err != nil {
			return "", fmt.Errorf("%q can't be allowed: %w", text, err)
		}
		if d.String() == egress.Everything {
			return "everything", nil
		}
		network, ports := "any", "any"
		if d.Network.IsValid() {
			network = d.Network.String()
		}
		if d.FirstPort != 0 {
			ports = fmt.Sprintf("%d:%d", d.FirstPort, d.LastPort)
		}
		lines += fmt.Sprintln(d, network, ports)
	}
	return lines, nil
}

// ReadSeal returns the state of the host's packet filter. One that another release has installed is not intact.
func (h *Host) ReadSeal(ctx context.Context, unit string) (seal state.Seal, _ error) {
	output, err := h.Output(ctx, ssh.Command{Script: scripts.ReadSeal, Args: []string{h.pool.stateDir(), unit}, Root: true})
	if err != nil {
		return seal, err
	}
	isCurrent := false
	for line := range strings.Lines(output) {
		switch key, value, _ := strings.Cut(strings.TrimSpace(line), "="); key {
		case "filter":
			seal.IsInstalled, isCurrent = true, value == fmt.Sprintf("%x", sha256.Sum256([]byte(scripts.SealFilter)))
		case "allowed":
			seal.Allowed = append(seal.Allowed, value)
		case "loaded":
			seal.IsIntact = isCurrent
		case "end":
			return seal, nil
		}
	}
	return seal, errors.New("its answer is incomplete")
}
