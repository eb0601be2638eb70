//go:build lab && torture

package scenario

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/lab"
)

// standInStores runs a program under Elasticsearch's image name, and Redis under Dragonfly's process name. That Redis
// writes a snapshot only when it is told to.
const standInStores = `
docker tag localhost/box:1 localhost/elasticsearch:8
docker run -d --name search --dns 127.0.0.1 --stop-signal KILL -v index:/usr/share/elasticsearch/data -v kept:/repo \
	localhost/elasticsearch:8 sh -c 'echo 1 >/usr/share/elasticsearch/data/a; echo 1 >/repo/a; sleep 9999999'
docker run -d --name keys --dns 127.0.0.1 --stop-signal KILL -v keys:/data -w /data -e PATH=/usr/bin:/bin localhost/redis:1 \
	sh -c 'cp /usr/bin/redis-server /dragonfly; export DFLY_requirepass=sesame; echo requirepass sesame >/password.conf
		exec /dragonfly /password.conf --set-proc-title no --save "" --port 7000'
create site --dns 127.0.0.1 --constraint node.hostname==m1 --mount src=site,dst=/data $registry/site:1 sleep 9999999
write 1
docker logout $registry`

// singleServer is a server on which requeen itself runs.
type singleServer struct{ movedTag }

const inServerConfiguration = "cd /var/lib/docker/here && export XDG_STATE_HOME=$PWD/state && "

// requeen runs a command on the server, and expects an exit status and some words.
func (s singleServer) requeen(status int, command string, words ...string) string {
	s.t.Helper()
	out := s.on("m1", inServerConfiguration+"./requeen "+command+` 2>&1; echo "exit $?"`)
	s.t.Logf("$ requeen %s\n%s", command, out)
	if !strings.HasSuffix(out, fmt.Sprint("exit ", status)) {
		s.t.Errorf("requeen %s does not exit with %d", command, status)
	}
	s.prints(result{stdout: out}, words...)
	return out
}

func (s singleServer) replace(old, new string) {
	s.t.Helper()
	file := s.lab.Disk("m1", "here/cluster.rq.hcl")
	text, err := os.ReadFile(file)
	must(s.t, err)
	if !strings.Contains(string(text), old) {
		s.t.Fatalf("the configuration lacks %s:\n%s", old, text)
	}
	must(s.t, os.WriteFile(file, []byte(strings.Replace(string(text), old, new, 1)), 0o600))
}

// TestProtectedSurvivesItsHost shows each setup from which an application would not come back after the loss of its
// host. The backups succeed, and status reports the application until the configuration covers it.
func TestProtectedSurvivesItsHost(t *testing.T) {
	say := func(line string) { t.Log(line) }
	s := singleServer{movedTag{shop: &shop{swarm: newSwarm(t, lab.Options{Name: "verdicts", Suite: "sid", Managers: 1}), manager: "m1"}}}
	var err error
	s.registry, err = s.lab.StartRegistry(s.ctx, say)
	must(t, err)
	must(t, s.lab.DeployBox(s.ctx, say))
	must(t, s.lab.ImportMembers(s.ctx, "m1", say))
	s.script("r1", "push site:1 1")
	s.script("m1", standInStores)
	s.succeeds("m1", "docker exec keys redis-cli -p 7000 -a sesame set door in-memory-only | grep OK")
	must(t, os.MkdirAll(s.lab.Disk("m1", "here"), 0o700))
	must(t, exec.Command("cp", program, s.lab.Disk("m1", "here/requeen")).Run())

	s.requeen(0, "init -from local -new-identity identity.txt", diag.BackupsOnDataHost)
	s.requeen(0, "apply -auto-approve", "3 at risk", "survives_host_loss", "Elasticsearch of search")
	s.on("m1", "grep -q in-memory-only /var/lib/docker/volumes/keys/_data/dump.rdb")
	s.requeen(2, "status", diag.BackupsOnDataHost, diag.StoreUnsupported)

	s.replace(`repository "backups" {`, "repository \"backups\" {\n  survives_host_loss = true")
	s.requeen(2, "status", "keys", "no backup can be decrypted", diag.IdentityOnNode)
	s.requeen(0, "status -if-lost", diag.IdentityOnNode)
	s.replace(`repository "backups" {`, "repository \"backups\" {\n  identity_has_copy = true")
	s.requeen(2, "status", "search is at risk", `exclude = ["volume.index"]`)
	s.replace("  applications {}\n", "  applications {\n    exclude = [\"volume.index\"]\n    images = \"local\"\n  }\n")
	s.requeen(0, "apply -auto-approve -backup", "3 protected")
	s.requeen(0, "status")

	s.on("m1", "docker exec keys redis-cli -p 7000 -a sesame config set requirepass other")
	s.requeen(0, "backup run state", "keys is at risk")
	s.requeen(2, "status", diag.StoreUnsupported, "Dragonfly of keys")
	s.on("m1", "docker exec keys redis-cli -p 7000 -a other config set requirepass sesame")

	s.on("r1", "docker exec registry rm -r /images/docker/registry/v2/repositories/site")
	s.requeen(0, "backup run state", "site is at risk")
	s.requeen(2, "status", diag.ImageUnconfirmed)
	s.replace(`"volume.index"`, `"volume.index", "image.*site*"`)
	s.requeen(0, "status")

	// A share needs no statement.
	share := t.TempDir()
	stop, err := s.lab.MountShare(s.ctx, "m1", share, "/srv/nas", say)
	must(t, err)
	defer stop()
	s.replace("survives_host_loss = true", "")
	s.replace("file:///var/backups/requeen", "file:///srv/nas/requeen")
	s.requeen(0, "apply -auto-approve", "3 protected")
	s.requeen(0, "status")

	// Nor does a key that another machine has used.
	s.replace("identity_has_copy = true", "")
	s.requeen(2, "status", diag.IdentityOnNode)
	s.does("backup", "get", "-config", "-out", "laptop", "-url", "file://"+share+"/requeen",
		"-identity", s.lab.Disk("m1", "here/identity.txt"))
	s.does("-chdir=laptop", "backup", "verify", "latest")
	s.requeen(0, "status")
}
