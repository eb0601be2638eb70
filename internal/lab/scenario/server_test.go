//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestOrdinaryServer backs up 20 applications twice with what init writes, and recovers them on an empty host. They
// must then answer with the files and rows of the second night. So they must after a recovery from a damaged
// repository, a rollback and a move.
func TestOrdinaryServer(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "server", Suite: "sid", Managers: 1}), manager: lab.ServerNode}
	server := lab.Server{Bytes: 40_000_000, Rows: 5000}
	must(t, s.lab.DeployServer(s.ctx, server, func(line string) { t.Log(line) }))
	checksums := func() string {
		t.Helper()
		text, err := s.lab.ServerChecksums(s.ctx, server)
		must(t, err)
		return text
	}
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address(s.manager),
		"-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.does("apply", "-auto-approve")
	first := checksums()

	must(t, s.lab.ChangeServer(s.ctx, server, 1))
	s.does("apply", "-auto-approve", "-backup")
	second := checksums()
	if second == first {
		t.Fatal("the applications' answers don't show the change")
	}

	isBack := func(after string) {
		t.Helper()
		must(t, s.lab.WaitServer(s.ctx, server))
		if have := checksums(); have != second {
			t.Fatalf("after the second night the applications answered\n%s\nand after %s they answer\n%s", second, after, have)
		}
	}
	s.replaceManager()
	s.applies(0)
	isBack("the recovery")

	// Once more, with a flipped bit in a new upload and without an index.
	uploads := server.Applications()[0].Sources[0]
	s.on(s.manager, "echo last upload >"+uploads.Path+"/last.jpg")
	s.does("apply", "-auto-approve", "-backup")
	s.flipBit("last upload\n")
	s.removeStored("*.restic/*/index/*")
	s.replaceManager()
	s.prints(s.applies(1), "volume."+uploads.Volume+" is incomplete", `"last.jpg"`)
	isBack("the recovery without the last upload")

	s.does("apply", "-auto-approve", "-backup")
	must(t, s.lab.ChangeServer(s.ctx, server, 2))
	s.applies(0, "-restore=latest", "-only=application.*")
	isBack("the rollback")

	server.MovedTo = s.declaresSuccessor()
	s.does(cutOver...)
	isBack("the move")
}
