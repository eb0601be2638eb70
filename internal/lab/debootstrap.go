package lab

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// DebianBase returns a tar file of a minimal Debian with these packages, for docker import. It is
// made from the machine's mirror, and kept for the next lab.
func DebianBase(ctx context.Context, suite string, packages []string) (string, error) {
	unlock, err := lockFile(ctx, filepath.Join(Root, "lock"), "the lock of all labs", func(string) {})
	if err != nil {
		return "", err
	}
	defer unlock()
	return debianBase(ctx, suite, packages)
}

// unpackScript unpacks the system $1 into $2, with the login ops and the machine's settings for its mirror.
const unpackScript = `set -e
mkdir "$2"
tar -x --numeric-owner -f "$1" -C "$2"
rm -f "$2"/etc/ssh/ssh_host_*
cp -L /etc/hosts "$2/etc/hosts"
apt-config dump Acquire::http Acquire::https Acquire::Check-Valid-Until >"$2/etc/apt/apt.conf.d/mirror"
chroot "$2" useradd --create-home --user-group --shell /bin/bash ops`

// systemLayer makes dir a layer with a whole Debian, which hides the machine's system.
func systemLayer(ctx context.Context, dir, suite string, packages []string) error {
	file, err := debianBase(ctx, suite, packages)
	if err != nil {
		return err
	}
	if _, err := run(ctx, "sh", "-c", unpackScript, "sh", file, dir); err != nil {
		return err
	}
	for _, d := range []string{"etc", "usr", "var"} {
		if err := unix.Setxattr(filepath.Join(dir, d), "trusted.overlay.opaque", []byte("y"), 0); err != nil {
			return fmt.Errorf("hiding the machine's /%s: %w", d, err)
		}
	}
	return nil
}

// debianBase is DebianBase for a caller who holds the lock of all labs.
func debianBase(ctx context.Context, suite string, packages []string) (string, error) {
	include := strings.Join(packages, ",")
	sum := sha256.Sum256([]byte(include))
	file := filepath.Join(Root, fmt.Sprintf("debian-%s-%x.tar", suite, sum[:6]))
	if exists(file) {
		return file, nil
	}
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
