package ssh

import (
	"context"
	"os"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sys/cpu"
)

// preferredAESCipher is the cipher to prefer on a processor with AES instructions, where it takes a fraction of the time of
// ssh's default.
const preferredAESCipher = "aes256-gcm@openssh.com"

var hasAES = cpu.X86.HasAES || cpu.ARM64.HasAES || runtime.GOOS == "darwin"

// offeredCiphers returns the ciphers that ssh would offer if it were run with args.
func (p *Pool) offeredCiphers(ctx context.Context, args ...string) []string {
	return strings.Split(p.effectiveSSHOptions(ctx, args...)["ciphers"], ",")
}

func (p *Pool) readDefaultCiphers() []string {
	return p.offeredCiphers(context.Background(), "-F", os.DevNull, "localhost")
}

// argsToPreferAESCipher returns the ssh arguments that make preferredAESCipher the first choice. It returns nil if this
// processor has no AES instructions, if ssh does not offer that cipher, or if the user's configuration sets the host's
// ciphers.
func (h *Host) argsToPreferAESCipher(ctx context.Context) []string {
	if !hasAES {
		return nil
	}
	defaults := h.pool.defaultCiphers()
	at := slices.Index(defaults, preferredAESCipher)
	if at < 0 || !slices.Equal(h.pool.offeredCiphers(ctx, h.ownArgs()...), defaults) {
		return nil
	}
	ciphers := slices.Concat([]string{preferredAESCipher}, defaults[:at], defaults[at+1:])
	return []string{"-o", "Ciphers=" + strings.Join(ciphers, ",")}
}
