//go:build lab

package objectstore

import (
	"crypto/sha256"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/bucketpolicy"
)

// Key is a user's credentials.
type Key struct{ ID, Secret string }

// The users of a protected bucket. ServerKey has the rights of the policy that requeen prints. OwnerKey is a key of
// the bucket's account, and works only through a Front.
var (
	AdminKey  = Key{"AKIAREQUEENTEST", "hush-hush-hush"}
	ServerKey = Key{"AKIAREQUEENSERVER", "server-hush-hush"}
	OwnerKey  = Key{"AKIAREQUEENOWNER", "owner-hush-hush"}
)

// Env returns the variables with which a process uses this key and no other.
func (k Key) Env() []string {
	return []string{"AWS_ACCESS_KEY_ID=" + k.ID, "AWS_SECRET_ACCESS_KEY=" + k.Secret, "AWS_EC2_METADATA_DISABLED=true",
		"AWS_CONFIG_FILE=/dev/null", "AWS_SHARED_CREDENTIALS_FILE=/dev/null"}
}

// Protected is a bucket with versions at a running gateway. The gateway has no expiry rules.
type Protected struct{ Endpoint, Bucket, Prefix string }

// URL returns the repository's url.
func (p Protected) URL() string {
	return "s3://" + p.Bucket + "/" + strings.TrimSuffix(p.Prefix, "/") + "?endpoint=" + p.Endpoint
}

// StartProtected runs a gateway at an address of this machine until the test ends.
func StartProtected(t testing.TB, host string) Protected {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	root := t.TempDir()
	dir := func(name string) string {
		must(os.MkdirAll(filepath.Join(root, name), 0o700))
		return filepath.Join(root, name)
	}
	account := func(k Key) string {
		return fmt.Sprintf(`%[1]q:{"access":%[1]q,"secret":%q,"role":"user"}`, k.ID, k.Secret)
	}
	users := fmt.Appendf(nil, `{"accessAccounts":{%s,%s}}`, account(ServerKey), account(OwnerKey))
	must(os.WriteFile(filepath.Join(dir("users"), "users.json"), users, 0o600))
	program := InstalledGateway(t)
	listener, err := net.Listen("tcp", host+":0")
	must(err)
	address := listener.Addr().String()
	must(listener.Close())
	server := exec.Command(program, "--access", AdminKey.ID, "--secret", AdminKey.Secret, "--port", address, "--keep-alive", "--quiet",
		"--iam-dir", dir("users"), "posix", "--versioning-dir", dir("versions"), dir("data"))
	server.Stderr, server.SysProcAttr = os.Stderr, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(server.Start())
	t.Cleanup(func() { _ = server.Process.Kill(); _ = server.Wait() })
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			must(conn.Close())
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("the S3 server does not answer: %v", err)
		}
	}
	p := Protected{Endpoint: "http://" + address, Bucket: "backups", Prefix: "place/"}
	p.Configure(t, "", "")
	p.Configure(t, "versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	p.Configure(t, "policy", bucketpolicy.VersionProtectingPolicyJSON(p.Bucket, p.Prefix, ServerKey.ID))
	return p
}

// Configure writes a setting of the bucket, such as "policy", as its administrator. No setting creates the bucket.
func (p Protected) Configure(t testing.TB, setting, body string) {
	t.Helper()
	url := p.Endpoint + "/" + p.Bucket
	if setting != "" {
		url += "?" + setting + "="
	}
	out, err := exec.Command("curl", "-sS", "--fail-with-body", "--noproxy", "*", "-X", "PUT", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", AdminKey.ID+":"+AdminKey.Secret,
		"-H", fmt.Sprintf("x-amz-content-sha256: %x", sha256.Sum256([]byte(body))), "-H", "Content-Type: text/plain", "--data-raw", body, url).CombinedOutput()
	if err != nil {
		t.Fatalf("PUT %s: %v\n%s", url, err, out)
	}
}

// InstalledGateway returns the gateway's program, which is built once for each version.
func InstalledGateway(t testing.TB) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = t.TempDir()
	}
	program := filepath.Join(cache, "requeen-lab", filepath.Base(Gateway), "versitygw")
	if err := os.MkdirAll(filepath.Dir(program), 0o755); err != nil {
		t.Fatal(err)
	}
	lock, err := os.Open(filepath.Dir(program)) // several test programs ask at once
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	if exec.Command(program, "--version").Run() == nil {
		return program
	}
	install := exec.Command("go", "install", "-ldflags=-s -w", Gateway)
	install.Env = append(os.Environ(), "GOBIN="+filepath.Dir(program), "GOFLAGS=-trimpath", "CGO_ENABLED=0", "GOGC=400")
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("the S3 server can't be built; it needs the Go module proxy once: %v\n%s", err, out)
	}
	return program
}
