//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/lab/objectstore"
	"github.com/requeen/requeen/internal/repository/bucketpolicy"
)

// TestScheduleSafety shows that status has the result of the schedule's own key, and that a worse one is one message.
func TestScheduleSafety(t *testing.T) {
	const restricted, unrestricted = "the key can't delete versions", "can be deleted from the server (the key may delete versions)"
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "safety", Suite: "sid", Managers: 1}), manager: "m1"}
	must(t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	here, err := s.lab.Operator()
	must(t, err)
	bucket := objectstore.StartProtected(t, here)
	phone, messages := phoneAt(t, here)
	s.env = append(append(s.env, "ALERT_URL=ntfy://"+phone+"/swarm?scheme=http"), objectstore.ServerKey.Env()...)
	s.prints(s.does("init", "-from", "ssh://root@"+s.address("m1"), "-repository", bucket.URL(), "-new-identity", filepath.Join(t.TempDir(), "identity"),
		"-schedule", "03:10", "-notify", "ALERT_URL"), restricted)
	s.applies(0)

	s.env = append(s.env, objectstore.AdminKey.Env()...)
	s.prints(s.does("validate", "-repository"), unrestricted+", if the server has this machine's key")
	s.prints(s.does("status", "-json"), restricted)
	s.env = append(s.env, objectstore.ServerKey.Env()...)

	policy := bucketpolicy.VersionProtectingPolicyJSON(bucket.Bucket, bucket.Prefix, objectstore.ServerKey.ID)
	bucket.Configure(t, "policy", strings.ReplaceAll(policy, "Deny", "Allow"))
	const ageResult = `sed -i 's/"checked_at":"[0-9]*/"checked_at":"2020/' /var/lib/requeen/schedules/*/journal/.safety`
	for range 2 {
		s.on("m1", ageResult)
		s.prints(s.does("status", "-all"), "not known (the schedule last tested its key on 2020")
		s.on("m1", startNight)
		s.prints(s.does("status", "-all"), unrestricted)
	}
	if len(messages) != 1 {
		t.Fatalf("two nights have sent %d messages", len(messages))
	}
	if message := <-messages; !strings.Contains(message, unrestricted) {
		t.Errorf("the message does not name the change:\n%s", message)
	}

	bucket.Configure(t, "policy", policy)
	s.on("m1", ageResult+"; "+startNight)
	s.prints(s.does("status", "-all"), restricted)
	s.env = append(s.env, objectstore.AdminKey.Env()...)
	s.applies(0, "-replace-credentials") // the schedule gets another key on the same day
	s.prints(s.does("status", "-all"), unrestricted)
}
