package apply

import (
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/words"
)

func authorize(ctx context.Context, t *task) error {
	remedy := fixAndContinue
	if a := t.step.Schedule.Access; a.On != t.step.Node {
		remedy = fmt.Sprintf("Check that %s reaches port %d of %s from the address %s, and that sshd there reads ~%s/.ssh/authorized_keys. "+
			"If it can't, remove authorize and give root on %[1]s its own ssh key. Then continue: requeen apply", a.On, a.Port, a.Address, a.From, a.User)
	}
	return t.changeAccess(ctx, "authorized", remedy, ports.Authorizer.Authorize)
}

func revoke(ctx context.Context, t *task) error {
	return t.changeAccess(ctx, "revoked", fixAndContinue, ports.Authorizer.Revoke)
}

const fixAndContinue = "Fix what the message names, then continue: requeen apply"

// guardAccess refuses other machines than were planned for, at both ends of the login.
func guardAccess(ctx context.Context, t *task) error {
	a := t.step.Schedule.Access
	if a == nil {
		return fmt.Errorf("step %d (%s) does not say which login it is for", t.step.ID, t.step.Kind)
	}
	if err := guardSchedule(ctx, t); err != nil {
		return err
	}
	if list := t.otherMachineOf(a.On); len(list) > 0 {
		return t.stale(list)
	}
	return nil
}

func (t *task) changeAccess(ctx context.Context, done, remedy string, act func(ports.Authorizer, context.Context, ports.AccessAt) error) error {
	port, ok := t.Scheduler.(ports.Authorizer)
	if !ok {
		return errors.New("nothing here can change the logins of a schedule")
	}
	call, cancel := t.within(ctx)
	defer cancel()
	s := t.step.Schedule
	err := act(port, call, ports.AccessAt{Access: *s.Access, Cluster: t.plan.Cluster, Backup: s.Backup, Node: t.step.Node,
		MachineID: t.host(t.step.Node).MachineID, OnMachineID: t.host(s.Access.On).MachineID, Token: t.highestLock()})
	if err == nil || ctx.Err() != nil {
		return err
	}
	what := fmt.Sprintf("The key of the schedule of %s could not be %s on %s", s.Backup, done, t.step.Node)
	return stepError(t.step, codeOf(err, diag.HostUnreachable), what, words.Sentence(err.Error()), remedy, err)
}
