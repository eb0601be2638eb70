package ssh

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
)

const (
	// maxImmediateExtraConnections is how many extra connections are opened without waiting for a free session. A firewall may
	// limit logins: ufw limit rejects the sixth within 30 seconds.
	maxImmediateExtraConnections = 2
	// freeSessionWaitTimeout is how long a command waits for a free session before any further connection is opened. The wait
	// must end, because the sessions' holders may be waiting for this command.
	freeSessionWaitTimeout = 3 * time.Second
)

// extraConnections holds the extra connections to a host whose sshd refuses sessions on the main one, because of a low
// MaxSessions. They are reused, and end with the main connection.
type extraConnections struct {
	// sessionEnded wakes the command that waits for a free session.
	sessionEnded chan struct{}
	// sessionSearchLock is held by the one command that is looking for a session. It guards the fields below.
	sessionSearchLock chan struct{}
	masters           []*master
	// allowsOnlyMasterSession is set if sshd allows only the session that keeps a master open.
	allowsOnlyMasterSession bool
}

func newExtraConnections() *extraConnections {
	return &extraConnections{sessionEnded: make(chan struct{}, 1), sessionSearchLock: make(chan struct{}, 1)}
}

func (o *extraConnections) noteEndedSession() {
	select {
	case o.sessionEnded <- struct{}{}:
	default:
	}
}

// launchAfterSessionRefused starts a command for which sshd has refused a session on the main connection. It uses a free
// session on any connection, and logs in again only if there is none.
func (h *Host) launchAfterSessionRefused(ctx context.Context, main *master, c Command) (*Session, error) {
	o := main.overflow
	release, err := Acquire(ctx, o.sessionSearchLock)
	if err != nil {
		return nil, err
	}
	defer release()
	if o.allowsOnlyMasterSession {
		return h.launch(ctx, nil, c)
	}
	if s, err := h.launchOnFreeSession(ctx, main, c); s != nil || err != nil {
		return s, err
	}
	extra, err := h.startMaster(ctx, 0, new(atomic.Bool), 0)
	if err != nil {
		return nil, h.explainExtraConnectionError(err)
	}
	extra.overflow = o
	s, err := h.launch(ctx, extra, c)
	if err == nil && s.refused() {
		o.allowsOnlyMasterSession = true
		extra.close()
		return h.launch(ctx, nil, c)
	}
	o.masters = append(o.masters, extra)
	go func() {
		<-main.done
		extra.close()
	}()
	return s, err
}

// launchOnFreeSession starts a command on one of the open connections. It returns nil if none has a free session in
// time.
func (h *Host) launchOnFreeSession(ctx context.Context, main *master, c Command) (*Session, error) {
	o := main.overflow
	timeout := time.After(freeSessionWaitTimeout)
	for isLastTry := len(o.masters) < maxImmediateExtraConnections; ; {
		o.masters = slices.DeleteFunc(o.masters, func(m *master) bool { return !m.alive() })
		for _, m := range slices.Concat(o.masters, []*master{main}) {
			if s, err := h.launch(ctx, m, c); err != nil || !s.refused() {
				return s, err
			}
		}
		if isLastTry {
			return nil, nil
		}
		select {
		case <-o.sessionEnded:
		case <-timeout:
			isLastTry = true
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// explainExtraConnectionError names the server's limits in the error of a connection that was needed beside a working one. It
// returns any other failure, such as a refused key, unchanged.
func (h *Host) explainExtraConnectionError(err error) error {
	var failure *Error
	isConnectionFailure := errors.Is(err, ErrUnreachable) || errors.Is(err, ErrSlow)
	if !isConnectionFailure || !errors.As(err, &failure) {
		return err
	}
	e := h.Fail(ErrLoginLimit, diag.HostUnreachable,
		fmt.Sprintf("sshd on %s allows too few sessions per connection, and another connection failed: %s",
			h.target.Name, failure.Diagnostic.Detail),
		"Set MaxSessions in the host's sshd_config to 10, which is the default. "+
			"Or exempt this machine from the firewall's limit on new SSH connections, such as ufw limit.")
	e.Diagnostic.Summary = "A host limits SSH sessions and connections"
	return e
}
