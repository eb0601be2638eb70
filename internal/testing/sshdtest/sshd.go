// Package sshdtest runs OpenSSH's server for tests.
package sshdtest

import (
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// unpackScript unpacks Debian's sshd, and what it needs and this machine lacks, into $1. That takes
// no root, and leaves no service behind as installing it would.
const unpackScript = `set -e
mkdir -p "${1%/*}"
work=$(mktemp -d "$1.XXXXXX")
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/lists/partial" "$work/cache/archives/partial" "$work/root"
printf 'Dir::State::Lists "%s/lists"; Dir::Cache "%s/cache"; Debug::NoLocking "true";\n' "$work" "$work" >"$work/conf"
echo '#clear APT::Update::Post-Invoke; #clear APT::Update::Post-Invoke-Success;' >>"$work/conf"
apt-get -c "$work/conf" -qq update
apt-get -c "$work/conf" -qq install --download-only --no-install-recommends openssh-server libnss-wrapper
for deb in "$work"/cache/archives/*.deb; do dpkg-deb -x "$deb" "$work/root"; done
mv -T "$work/root" "$1" || [ -d "$1" ]
`

// sshdRoot returns the directory below which OpenSSH's server lies: this machine's own, or one in the user's cache.
var sshdRoot = sync.OnceValues(func() (string, error) {
	if _, err := os.Stat("/usr/sbin/sshd"); err == nil {
		return "/", nil
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	root := filepath.Join(cache, "requeen-test", "sshd")
	if _, err := os.Stat(root); err != nil {
		if out, err := exec.Command("sh", "-c", unpackScript, "sh", root).CombinedOutput(); err != nil {
			return "", fmt.Errorf("these tests need OpenSSH's server, and it can't be fetched: %w: %s", err, out)
		}
	}
	return root, os.Setenv("PATH", os.Getenv("PATH")+":"+root+"/usr/bin")
})

// Command writes sshd_config into dir, and returns the command and environment of a server for one connection on its
// standard input. Its key is the file host in dir, and it accepts user.pub. In config, PROGRAM is OpenSSH's sftp-server.
func Command(t *testing.T, dir, home, config string) (command, env []string) {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	root, err := sshdRoot()
	must(err)
	if os.Geteuid() == 0 {
		must(os.MkdirAll("/run/sshd", 0o755))
	}
	me, err := user.Current()
	must(err)
	config = strings.ReplaceAll(config, "PROGRAM", filepath.Join(root, "usr/lib/openssh/sftp-server"))
	config += fmt.Sprintf("HostKey %[1]s/host\nAuthorizedKeysFile %[1]s/user.pub\nStrictModes no\nUsePAM no\nPermitUserRC no\n", dir)
	for option, program := range map[string]string{"SshdSessionPath": "sshd-session", "SshdAuthPath": "sshd-auth"} { // of OpenSSH 9.8 and 10
		path := filepath.Join(root, "usr/lib/openssh", program)
		if _, err := os.Stat(path); err == nil {
			config += option + " " + path + "\n"
		}
	}
	must(os.WriteFile(dir+"/sshd_config", []byte(config), 0o600))
	if root != "/" { // this machine lacks its libraries, and the user that it needs when root runs it
		libraries, _ := filepath.Glob(root + "/usr/lib/*-linux-*")
		must(os.WriteFile(dir+"/passwd", fmt.Appendf(nil, "%s:*:%s:%s::%s:/bin/sh\nsshd:*:65533:65533::/:/bin/false\n", me.Username, me.Uid, me.Gid, home), 0o600))
		env = []string{"LD_LIBRARY_PATH=" + strings.Join(libraries, ":"), "LD_PRELOAD=libnss_wrapper.so",
			"NSS_WRAPPER_PASSWD=" + dir + "/passwd", "NSS_WRAPPER_GROUP=/etc/group"}
	}
	return []string{filepath.Join(root, "usr/sbin/sshd"), "-i", "-e", "-f", dir + "/sshd_config"}, env
}
