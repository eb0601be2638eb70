package lab

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// DebianBase returns a tar file of a minimal Debian with these packages, for docker import. It is
// made from the machine's mirror, and kept for the next lab.
func DebianBase(ctx context.Context, suite string, packages []string) (string, error) {
	include := strings.Join(packages, ",")
	sum := sha256.Sum256([]byte(include))
	file := filepath.Join(Root, fmt.Sprintf("debian-%s-%x.tar", suite, sum[:6]))
	if exists(file) {
		return file, nil
	}
	unlock, err := lockFile(ctx, filepath.Join(Root, "lock"), "the lock of all labs", func(string) {})
	if err != nil {
		return "", err
	}
	defer unlock()
	if _, err := exec.LookPath("debootstrap"); err != nil {
		if _, err := run(ctx, "apt-get", "-o", "DPkg::Lock::Timeout=600", "install", "-qy", "--no-install-recommends", "debootstrap"); err != nil {
			return "", err
		}
	}
	uri, keyring, err := machineMirror()
	if err != nil {
		return "", err
	}
	tmp, err := os.MkdirTemp(Root, ".building-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(tmp)
	root, packed := filepath.Join(tmp, "root"), filepath.Join(tmp, "root.tar")
	// What debootstrap mounts ends with its mount namespace.
	if _, err := run(ctx, "unshare", "--mount", "--propagation", "private",
		"debootstrap", "--variant=minbase", "--include="+include, "--keyring="+keyring, suite, root, uri); err != nil {
		return "", fmt.Errorf("debootstrap of %s has failed; the machine must reach its package mirror: %w", suite, err)
	}
	if _, err := run(ctx, "tar", "-C", root, "--exclude=./dev/*", "--exclude=*.deb", "--exclude=./var/lib/apt/lists/*", "-cf", packed, "."); err != nil {
		return "", err
	}
	return file, os.Rename(packed, file)
}
