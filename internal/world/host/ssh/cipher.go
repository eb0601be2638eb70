package ssh

import (
	"context"
	"os"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sys/cpu"
)

// fastCipher takes a fraction of the time of ssh's first choice, on a processor with instructions for AES.
const fastCipher = "aes256-gcm@openssh.com"

var hasAES = cpu.X86.HasAES || cpu.ARM64.HasAES || runtime.GOOS == "darwin"

// ciphers returns the ciphers that ssh would offer with these arguments.
func (p *Pool) ciphers(ctx context.Context, args ...string) []string {
	return strings.Split(p.settings(ctx, args...)["ciphers"], ",")
}

func (p *Pool) readDefaultCiphers() []string {
	return p.ciphers(context.Background(), "-F", os.DevNull, "localhost")
}

// cipherArgs returns the arguments that put fastCipher first, unless ssh's configuration chooses the host's ciphers.
func (h *Host) cipherArgs(ctx context.Context) []string {
	if !hasAES {
		return nil
	}
	defaults := h.pool.defaultCiphers()
	at := slices.Index(defaults, fastCipher)
	if at < 0 || !slices.Equal(h.pool.ciphers(ctx, h.ownArgs()...), defaults) {
		return nil
	}
	return []string{"-o", "Ciphers=" + strings.Join(slices.Concat([]string{fastCipher}, defaults[:at], defaults[at+1:]), ",")}
}
