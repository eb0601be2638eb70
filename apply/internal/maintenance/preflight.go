package maintenance

import (
	"context"
	"fmt"

	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// prepareLog is the file on a host that has the output of a failed maintenance.prepare.
const prepareLog = "/var/lib/requeen/maintenance/prepare/log"

// probePreflight skips a node that somebody else has rebooted or upgraded meanwhile. It first waits for an installation
// that an earlier run has started, whose package manager would be in the way.
func probePreflight(ctx context.Context, t *task) (isDone bool, seen string, err error) {
	if t.LastObservedHost(t.Step.Node).HasUnfinishedInstall {
		if _, err := t.awaitNoInstallation(ctx); err != nil {
			return false, "", err
		}
		if err := t.PollHost(ctx, t.CheckHostReachable); err != nil {
			return false, "", err
		}
	}
	return !t.needsRestart(), t.Step.Node + " needs no restart any more", nil
}

// preflight finds what would otherwise stop the node's maintenance after its drain, and runs maintenance.prepare.
func preflight(ctx context.Context, t *task) (string, error) {
	if err := t.checkNotOwnHost(); err != nil {
		return "", err
	}
	if !t.isCurrentNode() { // These checks must not keep a node down.
		if err := t.checkVerifyCommands(ctx); err != nil {
			return "", err
		}
		if _, err := t.mountPoints(ctx); err != nil {
			return "", err
		}
	}
	install := t.sibling(document.Install)
	if install.ID == 0 {
		return "", nil
	}
	if t.Step.Command != "" {
		if err := t.prepare(ctx, install.Maintenance.EngineVersion); err != nil {
			return "", err
		}
	}
	return "", t.checkInstallCommand(ctx, install.Command) // The preparation may have fetched its script.
}

func (t *task) checkNotOwnHost() error {
	if t.sibling(document.Reboot).ID == 0 || !t.runner.Maintainer.IsOwnHost(t.LastObservedHost(t.Step.Node)) {
		return nil
	}
	return t.failure("requeen runs on "+t.Step.Node+", so it can't reboot that host", "",
		"Run requeen on another machine.", nil)
}

// mountPoints returns the mount points below which applications have files on the node.
func (t *task) mountPoints(ctx context.Context) (points []string, err error) {
	paths := t.sibling(document.EnterMaintenance).Maintenance.Paths
	err = t.PollHost(ctx, func(ctx context.Context) (err error) {
		call, cancel := withCallTimeout(ctx)
		defer cancel()
		points, err = t.runner.Maintainer.MountPoints(call, t.LastObservedHost(t.Step.Node), paths)
		return err
	})
	return points, err
}

func (t *task) checkVerifyCommands(ctx context.Context) error {
	call, cancel := withCallTimeout(ctx)
	defer cancel()
	for _, s := range t.nodeSteps() {
		if s.Kind != document.Check {
			continue
		}
		switch problem, err := t.runner.Maintainer.CheckVerifyCommand(call, s.Command); {
		case err != nil:
			return err
		case problem != "":
			return t.failure("A verify command for "+t.Step.Node+" can't be started on this machine",
				diag.Hide(words.Sentence(fmt.Sprintf("%q: %s", s.Command, problem))), "Install it, or fix the command.", nil)
		}
	}
	return nil
}

func (t *task) prepare(ctx context.Context, version string) error {
	wanted := ports.Preparation{Version: version, Command: t.Step.Command, Timeout: t.Step.Timeout()}
	return t.Poll(ctx, "maintenance.prepare has ended on "+t.Step.Node, func(ctx context.Context) (bool, error) {
		var status state.RestartStatus
		err := t.changeHost(ctx, "the preparation", func(ctx context.Context, r ports.Restart) (err error) {
			status, err = t.runner.Maintainer.Prepare(ctx, r, wanted)
			return err
		})
		if err == nil && status.Install != state.InstallSucceeded {
			return false, step.NonRetryable(t.failure("The prepare command failed on "+t.Step.Node, diag.Hide(status.Output),
				"Its whole output is in "+prepareLog+" there. Fix the command or the host.", nil))
		}
		return err == nil, err
	})
}

func (t *task) checkInstallCommand(ctx context.Context, command string) error {
	return t.Poll(ctx, t.Step.Node+" has checked the install command", func(ctx context.Context) (bool, error) {
		var problem string
		err := t.changeHost(ctx, "to check the install command", func(ctx context.Context, r ports.Restart) (err error) {
			problem, err = t.runner.Maintainer.CheckInstallCommand(ctx, r, command)
			return err
		})
		if problem != "" {
			return false, step.NonRetryable(t.failure("The install command can't be started on "+t.Step.Node,
				diag.Hide(words.Sentence("There, "+problem)), "Fix the command or the host.", nil))
		}
		return err == nil, err
	})
}
