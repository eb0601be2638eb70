//go:build lab && torture

package scenario

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/lab/objectstore"
	"github.com/requeen/requeen/internal/testing/pages"
)

// TestSecondCopyThroughRclone types the manual's commands for rclone, with a WebDAV server as the remote.
func TestSecondCopyThroughRclone(t *testing.T) {
	s := (&shop{swarm: newSwarm(t, lab.Options{Name: "rcl", Suite: "sid", Managers: 1})}).newStorage(t)
	s.deployBooks()
	rclone, err := lab.RcloneProgram(s.ctx)
	must(t, err)
	page, err := pages.Read("../../../docs/how-to/repositories.md")
	must(t, err)
	block, err := page.Marked("rclone: run by " + t.Name())
	must(t, err)
	drive, webdav, endpoint := t.TempDir(), loopbackAddress(t), loopbackAddress(t)
	s.useKey(objectstore.AdminKey)
	s.env = append(s.env, "PATH="+os.Getenv("PATH")+":"+filepath.Dir(rclone), "RCLONE_CONFIG=/dev/null", "RCLONE_LOW_LEVEL_RETRIES=1",
		"RCLONE_CONFIG_CLOUD_TYPE=webdav", "RCLONE_CONFIG_CLOUD_URL=http://"+webdav)
	serveDrive := "exec " + rclone + " serve webdav --addr " + webdav + " " + drive
	serveBucket := strings.NewReplacer("127.0.0.1:9900", endpoint, "rclone serve", "exec "+rclone+" serve").Replace(block.Text)
	stopDrive := s.serve(webdav, serveDrive)
	stopBucket := s.serve(endpoint, serveBucket)

	config, err := os.ReadFile(filepath.Join(s.dir, "lab.rq.hcl"))
	must(t, err)
	local := regexp.MustCompile(`(?s)repository "local".*?\}\n`).FindString(string(config))
	s.edit(local, local+strings.NewReplacer(`"local"`, `"cloud"`, "file://"+s.repository(), "s3://backups/swarm?endpoint=http://"+endpoint).Replace(local))
	s.edit(`repository = "local"`, `copies = ["local", "cloud"]`)
	s.does("validate", "-repository")
	s.writeLedger()
	s.does("apply", "-auto-approve")

	stopDrive() // rclone must not confirm what it can't pass on
	stopDrive = s.serve(webdav, serveDrive+" --read-only")
	s.writeLedger()
	s.refuses([]string{"cloud"}, "apply", "-auto-approve", "-backup")
	stopDrive()
	s.serve(webdav, serveDrive)

	digest := s.writeLedger()
	s.does("apply", "-auto-approve", "-backup")
	stopBucket() // with all that it has in memory
	s.serve(endpoint, serveBucket)
	s.edit(local, "")
	s.edit(`copies = ["local", "cloud"]`, `repository = "cloud"`)
	s.does("backup", "verify", "-read-all", "latest")
	all := s.backups()
	oldest := all[len(all)-1].ID
	s.does("backup", "remove", "-auto-approve", oldest)
	if left, _ := filepath.Glob(filepath.Join(drive, "requeen/backups/swarm/*", oldest, "*")); len(left) > 0 {
		t.Errorf("the drive still has %v", left)
	}
	s.writeLedger()
	s.does("apply", "-auto-approve", "-restore=latest", "-only=volume.books", "-approve=RQ135")
	s.hasLedger(digest)
}

func loopbackAddress(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	must(t, listener.Close())
	return listener.Addr().String()
}

// serve runs a script that becomes a server, and waits until that listens.
func (s *storage) serve(address, script string) (kill func()) {
	cmd := exec.Command("bash", "-ec", script)
	cmd.Env, cmd.Stderr, cmd.SysProcAttr = s.env, s.t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(s.t, cmd.Start())
	kill = sync.OnceFunc(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	s.t.Cleanup(kill)
	s.eventually(time.Minute, "a server at "+address, func() (bool, error) {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil, nil
	})
	return kill
}
