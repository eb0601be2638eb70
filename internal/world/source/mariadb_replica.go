package source

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

const (
	// memberStartTimeout is how long the server in a running container may take to answer.
	memberStartTimeout = 2 * time.Minute
	// dumpHeadBytes is how much of a dump is searched for its position, which follows the accounts.
	dumpHeadBytes = 4 << 20
)

// memberServer is the running server of a replicated store's member.
type memberServer struct {
	state.LocalDatabase
	node string
}

// ReloadMariaDBReplica implements ReloadReplica of ports.DataRestorer. The replica gets its settings only after the whole
// dump, so an interrupted load never looks like a working replica, and can be repeated.
func (r *Reader) ReloadMariaDBReplica(ctx context.Context, replicaAt, primaryAt ports.MemberAt) error {
	replica, err := r.awaitMemberServer(ctx, replicaAt)
	if err != nil {
		return err
	}
	saved, err := r.outputOfMember(ctx, replica, database.SavedReplicaSettingsCommand(replica.Directory))
	if err != nil || saved == "" {
		return err
	}
	primaryID, gtidCount, _ := strings.Cut(saved, " ")
	primary, err := r.awaitMemberServer(ctx, primaryAt)
	if err != nil {
		return err
	}
	position, err := r.loadDumpIntoReplica(ctx, replica, primary, primaryID)
	if err != nil {
		return err
	}
	start := position.StartReplicaCommand(replica.Directory)
	if usesGTIDs := gtidCount != "0"; usesGTIDs {
		gtids, err := r.outputOfMember(ctx, primary, position.GTIDCommand())
		if err != nil {
			return err
		}
		start = position.StartReplicaCommand(replica.Directory, gtids)
	}
	_, err = r.outputOfMember(ctx, replica, start)
	return err
}

// awaitMemberServer returns a member's server once it answers.
func (r *Reader) awaitMemberServer(ctx context.Context, at ports.MemberAt) (memberServer, error) {
	h, err := r.access.Host(at.Node)
	if err != nil {
		return memberServer{}, err
	}
	for end := time.Now().Add(memberStartTimeout); ; {
		if _, err = r.AskMember(ctx, at.Node, at.Member); err == nil {
			server, _, err := r.findMemberServer(ctx, h, at.Member)
			return memberServer{server, at.Node}, err
		}
		if time.Now().After(end) || wait.Sleep(ctx, time.Second) != nil {
			return memberServer{}, err
		}
	}
}

func (r *Reader) outputOfMember(ctx context.Context, s memberServer, command []string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, memberStartTimeout)
	defer cancel()
	var output strings.Builder
	_, err := r.execInDatabaseContainer(ctx, s.node, s.LocalDatabase, engine.ExecRequest{Args: command, Stdout: &output})
	return strings.TrimSpace(output.String()), err
}

// loadDumpIntoReplica streams a dump from the primary into the replica, and returns the position at which it was made.
func (r *Reader) loadDumpIntoReplica(
	ctx context.Context, replica, primary memberServer, primaryID string,
) (database.BinaryLogPosition, error) {
	dumping, stop := context.WithCancel(ctx)
	defer stop()
	var head dumpHead
	input, output := io.Pipe()
	dumped := make(chan error, 1)
	go func() {
		_, err := r.execInDatabaseContainer(dumping, primary.node, primary.LocalDatabase, engine.ExecRequest{
			Args: database.DumpForReplicaCommand(primaryID), Stdout: io.MultiWriter(&head, output), GuaranteesCompleteOutput: true,
		})
		dumped <- err
		_ = output.Close()
	}()
	_, loadErr := r.execInDatabaseContainer(ctx, replica.node, replica.LocalDatabase,
		engine.ExecRequest{Args: database.LoadReplicaCommand(), Stdin: input, Stdout: io.Discard})
	var err error
	select {
	case dumpErr := <-dumped:
		err = cmp.Or(dumpErr, loadErr)
	default:
		stop()
		_ = input.Close()
		<-dumped //nolint:errcheck // The dump fails only because its output was closed.
		err = cmp.Or(loadErr, errors.New("its client has ended before the dump"))
	}
	position, isFound := database.FindBinaryLogPosition(head)
	if err == nil && !isFound {
		err = errors.New("the primary's dump has no position in its binary log")
	}
	return position, err
}

// dumpHead keeps the first dumpHeadBytes that are written to it.
type dumpHead []byte

func (h *dumpHead) Write(p []byte) (int, error) {
	*h = append(*h, p[:min(len(p), dumpHeadBytes-len(*h))]...)
	return len(p), nil
}
