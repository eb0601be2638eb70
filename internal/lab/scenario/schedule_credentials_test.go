//go:build lab && torture

package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/lab/objectstore"
)

const scheduleValues = "/var/lib/requeen/schedules/*/files/values/"

// TestScheduleCredentials applies from shells with other keys, rotates the key, and moves and renames the schedule.
func TestScheduleCredentials(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "creds", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1"}
	here, err := s.lab.Operator()
	must(t, err)
	bucket := objectstore.StartProtected(t, here)
	s.env = append(s.env, objectstore.ServerKey.Env()...)
	s.initWithSchedule(bucket.URL())
	// Without a key, the host would ask the metadata service for one.
	s.replaceInConfig(`environment += \[`, `environment = ["AWS_EC2_METADATA_DISABLED", `)
	reviewed := filepath.Join(t.TempDir(), "first.plan")
	s.does("plan", "-out", reviewed)
	s.env = append(s.env, objectstore.AdminKey.Env()...)
	s.refuses([]string{"RQ518", "can permanently delete"}, "apply", "-auto-approve")
	s.refuses([]string{"RQ518", "Nothing was"}, "apply", reviewed)
	s.noSchedule("m1")
	s.env = append(s.env, objectstore.ServerKey.Env()...)
	s.does("apply", "-auto-approve")
	hasKey := func(node string, key objectstore.Key) {
		t.Helper()
		if have := s.on(node, "cat "+scheduleValues+"AWS_ACCESS_KEY_ID "+scheduleValues+"AWS_SECRET_ACCESS_KEY"); have != key.ID+key.Secret {
			t.Fatalf("%s has the key %s, want %s", node, have, key.ID)
		}
	}

	s.env = append(s.env, objectstore.AdminKey.Env()...)
	s.prints(s.does("plan", "-detailed-exitcode"), "keeps its own AWS_ACCESS_KEY_ID", "-replace-credentials")
	s.replaceInConfig(`"03:10"`, `"03:20"`)
	s.prints(s.does("apply", "-auto-approve"), "credentials that it keeps")
	hasKey("m1", objectstore.ServerKey)

	s.replaceInConfig(`(?m)^ +on +=.*`, `on = "w1"`)
	s.does("apply", "-auto-approve")
	hasKey("w1", objectstore.ServerKey)
	s.noSchedule("m1")

	s.refuses([]string{"RQ518", "AWS_SECRET_ACCESS_KEY"}, "apply", "-auto-approve", "-replace-credentials")
	saved := filepath.Join(t.TempDir(), "rotation.plan")
	if r := s.does("plan", "-replace-credentials", "-verbose", "-out", saved); strings.Contains(r.both(), objectstore.AdminKey.Secret) {
		t.Error("the plan shows the secret")
	}
	s.env = append(s.env, objectstore.ServerKey.Env()...)
	s.refuses([]string{"other storage credentials"}, "apply", "-approve=RQ518", saved)

	// The key of a profile works on this machine, but the variables that go to the host are empty.
	profile := filepath.Join(t.TempDir(), "credentials")
	must(t, os.WriteFile(profile, fmt.Appendf(nil, "[default]\naws_access_key_id=%s\naws_secret_access_key=%s\n",
		objectstore.AdminKey.ID, objectstore.AdminKey.Secret), 0o600))
	s.env = append(s.env, "AWS_SHARED_CREDENTIALS_FILE="+profile, "AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=")
	rotate := []string{"apply", "-auto-approve", "-replace-credentials", "-approve=RQ518"}
	s.refuses([]string{"new credentials were not installed"}, rotate...)
	hasKey("w1", objectstore.ServerKey)
	s.nothingToDo()

	s.env = append(s.env, objectstore.AdminKey.Env()...)
	s.does(rotate...)
	hasKey("w1", objectstore.AdminKey)
	s.on("w1", startNight)

	s.env = append(s.env, objectstore.ServerKey.Env()...)
	s.replaceInConfig(`backup "state"`, `backup "nightly"`)
	s.prints(s.does("apply", "-auto-approve", "-approve=RQ175"), "RQ529")
	hasKey("w1", objectstore.AdminKey)

	dropIns := "/etc/systemd/system/requeen-schedule-$(ls /var/lib/requeen/schedules).service.d"
	s.on("w1", "mkdir "+dropIns+" && printf '[Service]\\nEnvironmentFile=/missing\\n' >"+dropIns+"/lab.conf")
	s.replaceInConfig(`"03:20"`, `"03:30"`)
	if r := s.refuses([]string{"RQ520", "did not start"}, "apply", "-auto-approve"); hasText(r.both(), "plan is out of date") {
		t.Error("a unit that does not start is blamed on the plan")
	}
}

// TestScheduleSFTPKey follows a schedule's key on an SFTP server whose user has a shell.
func TestScheduleSFTPKey(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "skey", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1"}
	const keys = "/var/lib/nas/.ssh/authorized_keys"
	s.on("w1", "useradd -M -d /var/lib/nas -s /bin/sh -p '*' nas && install -d -o nas /var/lib/nas /var/lib/nas/.ssh && "+
		"install -m 600 -o nas /root/.ssh/authorized_keys "+keys)
	own := s.on("w1", "cat "+keys)
	s.initWithSchedule("sftp://nas@" + s.address("w1") + "/~/swarm")
	isRestrictedTo := func(node string) {
		t.Helper()
		line := strings.TrimPrefix(s.on("w1", "cat "+keys), own+"\n")
		if !strings.HasPrefix(line, `from="`+s.address(node)+`",restrict,command="c=`) || strings.Contains(line, "\n") {
			t.Fatalf("the server has the line %s", line)
		}
		out := s.on(node, "ssh -n -F /var/lib/requeen/schedules/*/ssh/config "+s.address("w1")+" 'echo ran' 2>&1; true")
		if strings.Contains(out, "ran") {
			t.Error("the key runs commands")
		}
	}
	s.applies(0)
	isRestrictedTo("m1")

	s.on("w1", `sed -i 's/^from=.* ssh-ed25519 /restrict ssh-ed25519 /' `+keys) // as earlier releases wrote it
	s.does("apply", "-auto-approve")
	isRestrictedTo("m1")
	s.nothingToDo()

	s.replaceInConfig(`(?m)^ +on +=.*`, `on = "w1"`)
	s.prints(s.applies(0), "remove the schedule's ssh key")
	isRestrictedTo("w1")
	s.on("w1", `sh /var/lib/requeen/schedules/*/files/command backup run state`)

	s.on("w1", "chown root "+keys+" && chmod 644 "+keys)
	s.replaceInConfig(`(?s)\n  schedule \{.*?\}`, "")
	s.prints(s.refuses([]string{"RQ519", "may still be authorized"}, "apply", "-auto-approve"), "sftp login")
	s.noSchedule("w1")
	s.nothingToDo()
}

// initWithSchedule replaces the lab's configuration with that of init, with a nightly schedule and without drills.
func (s *shop) initWithSchedule(repository string) {
	s.t.Helper()
	must(s.t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	s.does("init", "-from", "ssh://root@"+s.address("m1"), "-repository", repository,
		"-new-identity", filepath.Join(s.t.TempDir(), "identity"), "-schedule", "03:10")
	s.replaceInConfig(`drill \{[^}]*\}|\z`, "") // init writes the block only if restic is installed
}

func (s *shop) replaceInConfig(pattern, replacement string) {
	s.t.Helper()
	file := filepath.Join(s.dir, "cluster.rq.hcl")
	text, err := os.ReadFile(file)
	must(s.t, err)
	old := regexp.MustCompile(pattern)
	if !old.Match(text) {
		s.t.Fatalf("the configuration has no %s:\n%s", pattern, text)
	}
	must(s.t, os.WriteFile(file, old.ReplaceAll(text, []byte(replacement)), 0o600))
}
