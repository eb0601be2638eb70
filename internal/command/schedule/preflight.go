package schedule

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/schema"
)

// errDifferentRepository means that a repository, as this host sees it, does not contain the probe file that requeen
// apply has written.
var errDifferentRepository = errors.New("another repository")

// runPreflightCheck tests on a schedule's host whether its runs can reach the nodes and repositories, and prints the
// result as JSON. It takes no lock and runs no hook. It records only the safety checks of the buckets, and which
// backups exist.
func (s *Runner) runPreflightCheck(ctx context.Context, opts BackupRunOptions) error {
	verdict, request, err := host.ReadPreflightMarker(opts.Given)
	if err != nil {
		return err
	}
	if verdict != state.RehearsalPending {
		return diag.Diagnostic{Severity: diag.Error, Summary: "No preflight check is pending on this host",
			Detail: "-rehearse is used only by the step that installs a schedule.", Remedy: "run requeen apply"}
	}
	if err := s.openGiven(opts); err != nil {
		return err
	}
	b := s.Config().Backup(opts.Name)
	if b == nil || b.Schedule == nil {
		return fmt.Errorf("the configuration has no schedule for backup %q", opts.Name)
	}
	ctx, cancel := context.WithTimeout(ctx, host.PreflightTimeout)
	defer cancel()
	result := host.RehearsalResult{FindingIndexByRepository: map[string]int{}}
	var logins diag.Diagnostics
	var wg sync.WaitGroup
	wg.Go(func() { logins = s.checkRootLoginOnNodes(ctx, b, request.Nodes) })
	failures := checkInParallel(request.Repositories, func(label string) error {
		return s.checkRepositoryIsWritable(ctx, b, label, request.ProbeToken)
	})
	if errors.Join(failures...) == nil {
		s.probeBucketDeletionSafetyDaily(ctx, b.Name)
	}
	wg.Wait()
	result.SeesDifferentRepository = seesOnlyDifferentRepositories(failures)
	for i, err := range failures {
		if err != nil {
			if !errors.Is(err, errDifferentRepository) {
				result.FindingIndexByRepository[request.Repositories[i]] = len(result.Findings)
			}
			result.Findings = append(result.Findings, s.repositoryProblem(b, request.Repositories[i], opts.Given, err))
		}
	}
	result.Findings = slices.Concat(result.Findings, logins, checkResticRunsIfIncremental(ctx, b),
		s.checkNotifyURLsAreSet(b, opts.Given), s.checkTextfileIsWritable(opts, b))
	return json.NewEncoder(s.Out).Encode(result)
}

// seesOnlyDifferentRepositories reports whether this host sees a different repository than requeen apply does, and no
// repository is confirmed to be the same. failures has one entry per repository. One confirmed repository is enough to
// make a backup run useful.
func seesOnlyDifferentRepositories(failures []error) bool {
	return errors.Is(errors.Join(failures...), errDifferentRepository) && !slices.Contains(failures, nil)
}

// checkProbeFileInRepository returns errDifferentRepository if a repository does not contain the probe file. It does not record
// that this host has seen the repository.
func (s *Runner) checkProbeFileInRepository(ctx context.Context, backup, label, probe string) error {
	declared := s.Config().Repository(label)
	if declared == nil {
		return errDifferentRepository // apply was interrupted before it replaced the configuration
	}
	r, err := repository.Open(ctx, s.RepositoryOptions(s.Config(), *declared, ""))
	if err != nil {
		return err
	}
	defer r.Close()
	found, err := r.HasScheduleProbe(ctx, backup, probe)
	if err == nil && !found {
		return errDifferentRepository
	}
	return err
}

// checkRepositoryIsWritable tests whether this host can write to a repository. It writes only after it has found the probe file,
// so that it never starts a second repository.
func (s *Runner) checkRepositoryIsWritable(ctx context.Context, b *schema.Backup, label, probe string) error {
	if err := s.checkProbeFileInRepository(ctx, b.Name, label, probe); err != nil {
		return err
	}
	r, err := repository.Open(ctx, s.RepositoryOptions(s.Config(), *s.Config().Repository(label), s.JournalRoot()))
	if err != nil {
		return err
	}
	defer r.Close()
	if err := r.TryStore(ctx); err != nil {
		return err
	}
	s.stages.Observer.VanishedBackupDetector.RecordInitialBackupList(ctx, r)
	return nil
}

// preflightProblem returns the diagnostic for a failed preflight check. summary continues the sentence "The schedule of
// backup NAME on NODE", and remedy consists of complete sentences.
func preflightProblem(b *schema.Backup, summary, detail, remedy string) diag.Diagnostic {
	return diag.Diagnostic{Severity: diag.Error, Code: diag.ScheduleUnrehearsed,
		Summary: fmt.Sprintf("The schedule of backup %q on %s %s", b.Name, b.Schedule.On, summary),
		Detail:  detail, Remedy: remedy + " Then run: requeen apply"}
}

// describeWithoutRemedy returns the summary and detail of an error. It omits the remedy, which assumes that the user is
// logged in on the schedule's host.
func describeWithoutRemedy(err error) string {
	d := diag.From(err)[0]
	return strings.TrimSpace(words.Sentence(words.Capital(d.Summary)) + " " + words.Capital(d.Detail))
}

func (s *Runner) repositoryProblem(b *schema.Backup, label, givenDir string, err error) diag.Diagnostic {
	on, address := b.Schedule.On, ""
	if r := s.Config().Repository(label); r != nil {
		address = r.URL
	}
	scheme, path, _ := strings.Cut(address, "://")
	summary := fmt.Sprintf("can't use repository %q", label)
	detail := words.Sentence(describeWithoutRemedy(err))
	if errors.Is(err, errDifferentRepository) {
		summary = fmt.Sprintf("does not see the same repository %q as this machine", label)
		detail = fmt.Sprintf("requeen apply wrote a file into the repository, but %s can't find that file. "+
			"Scheduled backups would be stored somewhere else.", on)
		if len(b.Places()) == 1 {
			detail += " Scheduled runs will store nothing until this is fixed."
		}
	}
	switch scheme {
	case "file":
		return preflightProblem(b, summary, detail,
			fmt.Sprintf("Mount the same share at %s on %s, writable for root. "+
				"Or use a repository that both machines reach: sftp:// or a bucket.", path, on))
	case "sftp":
		if errors.Is(err, errDifferentRepository) {
			return preflightProblem(b, summary, detail,
				fmt.Sprintf("Make the URL lead to the same server, user and directory for root on %s.", on))
		}
		return preflightProblem(b, summary, detail, sftpKeySetupRemedy(b.Schedule, address, givenDir))
	}
	return preflightProblem(b, summary, detail,
		fmt.Sprintf("List the variables that hold the bucket's credentials and endpoint in the schedule block, such as "+
			"environment = [\"AWS_ACCESS_KEY_ID\", \"AWS_SECRET_ACCESS_KEY\"]. "+
			"Or give root on %s credentials that can read and write the bucket.", on))
}

// sftpKeySetupRemedy returns a remedy with a single command that records the SFTP server's host key and installs the schedule's
// public key on that server.
func sftpKeySetupRemedy(s *schema.Schedule, address, givenDir string) string {
	server := "USER@SERVER"
	if u, err := url.Parse(address); err == nil {
		server = words.Argument(strings.TrimPrefix(u.User.Username()+"@"+u.Hostname(), "@"))
		if u.Port() != "" {
			server = "-p " + u.Port() + " " + server
		}
	}
	before, key := " If root has no key, make one first: ssh-keygen -t ed25519 -N ''.", ""
	if s.Authorize {
		before, key = "", "-i "+words.Argument(filepath.Join(filepath.Dir(givenDir), "ssh", "key.pub"))+" "
	}
	return fmt.Sprintf("Root on %s needs its own login to that server.%s If the URL names an alias, "+
		"define it in /root/.ssh/config on that host. "+
		"To set up the login, run this on that host as root; it asks for the server's password:\n"+
		"$ mkdir -p ~/.ssh && ssh-copy-id -s %s%s\n", s.On, before, key, server)
}

// checkRootLoginOnNodes tests whether this host can run a command as root on each node. Nodes with the same remedy share one
// diagnostic.
func (s *Runner) checkRootLoginOnNodes(ctx context.Context, b *schema.Backup, nodes []string) (findings diag.Diagnostics) {
	type failure struct {
		node string
		err  error
	}
	var failed []failure
	for i, err := range checkInParallel(nodes, func(node string) error { return s.checkRootLogin(ctx, node) }) {
		if err != nil {
			failed = append(failed, failure{nodes[i], err})
		}
	}
	for _, group := range words.GroupBy(failed, func(f failure) string { return loginRemedy(b, f.err) }) {
		names := lists.Map(group, func(f failure) string { return f.node })
		causes := words.MergeMessagesDifferingByNode(lists.Map(group, func(f failure) words.NodeMessage {
			return words.NodeMessage{Node: f.node, Text: f.node + ": " + words.Sentence(describeWithoutRemedy(f.err))}
		}))
		findings = append(findings, preflightProblem(b, "can't log in to "+words.Some(names),
			strings.Join(causes, " "), loginRemedy(b, group[0].err)))
	}
	return findings
}

// errNodeHasLocalConnection means that a node has a local connection, so only the machine that runs requeen apply can reach it.
var errNodeHasLocalConnection = errors.New("its connection is local, so only the machine that runs requeen apply can reach it")

func (s *Runner) checkRootLogin(ctx context.Context, node string) error {
	h, ok := s.Host(node)
	if !ok {
		return errNodeHasLocalConnection
	}
	return h.Run(ctx, ssh.Command{Script: "true", Root: true})
}

func loginRemedy(b *schema.Backup, err error) string {
	on := b.Schedule.On
	switch {
	case errors.Is(err, errNodeHasLocalConnection):
		return "Give that node an ssh connection in its node block, or move the schedule to it."
	case errors.Is(err, ssh.ErrSudo):
		return "Let the SSH user run sudo on that node without a password."
	case b.Schedule.Authorize:
		return fmt.Sprintf("Check that %s reaches the node's ssh port from its declared address, "+
			"and that sshd there allows this login. "+
			"If that is not possible, remove authorize and give root on %[1]s its own ssh key.", on)
	}
	return fmt.Sprintf("Add authorize = true to the schedule block. "+
		"Or give root on %s its own ssh key without a passphrase, allow it on the node, and connect once by hand.", on)
}

// checkResticRunsIfIncremental returns a diagnostic if the backup is incremental and the restic program that the
// schedule's systemd service names does not run.
func checkResticRunsIfIncremental(ctx context.Context, b *schema.Backup) diag.Diagnostics {
	if !b.Incremental {
		return nil
	}
	program := os.Getenv("RQ_RESTIC")
	out, err := exec.CommandContext(ctx, program, "version").CombinedOutput()
	if err == nil {
		return nil
	}
	detail := strings.TrimSpace(fmt.Sprintf("%s: %v %s", program, err, words.LastLine(string(out))))
	remedy := state.InstallResticRemedy(b.Schedule.On)
	return diag.Diagnostics{preflightProblem(b, "can't run restic", words.Sentence(detail), words.Sentence(remedy))}
}

// checkNotifyURLsAreSet returns a diagnostic if a URL of the block's notify settings has no value on this host. Other
// values need no check, because the configuration does not load without them.
func (s *Runner) checkNotifyURLsAreSet(b *schema.Backup, givenDir string) diag.Diagnostics {
	isMissing := func(v schema.Secret) bool { return v.Set() && !v.Known() }
	if b.Notify == nil {
		return nil
	}
	if !slices.ContainsFunc(b.Notify.URLs, isMissing) && !isMissing(b.Notify.Heartbeat) {
		return nil
	}
	unset := lists.Filter(s.Config().Outside.Environment, func(name string) bool {
		_, err := os.Stat(filepath.Join(givenDir, "values", name))
		return err != nil
	})
	return diag.Diagnostics{preflightProblem(b, "is missing a URL of its notify block",
		"Nobody would be notified of a failed backup. These variables have no value on that host: "+words.List(unset)+".",
		"Set the URL's variable where you run requeen, which copies it to the host.")}
}

// checkSameRepositoryAsApply returns an error if a scheduled run would store its backup in a different repository than the one
// that requeen apply uses. If the preflight check has no result yet, the run looks for the probe files itself. If they
// are missing, the error is retryable, because the check may have just finished and removed them.
func (s *Runner) checkSameRepositoryAsApply(ctx context.Context, opts BackupRunOptions) error {
	if opts.Given == "" {
		return nil
	}
	verdict, request, err := host.ReadPreflightMarker(opts.Given)
	refusal := diag.Diagnostic{Severity: diag.Error, Code: diag.ScheduleUnrehearsed, Node: opts.On,
		Summary: "The schedule's host does not see the same repository",
		Detail:  "The backup would not go to the repository that requeen apply uses. Nothing was stored.",
		Remedy:  "to see what to fix, run this in the configuration's directory: requeen apply"}
	if verdict == state.RehearsalElsewhere {
		return refusal
	}
	failures := checkInParallel(request.Repositories, func(label string) error {
		return s.checkProbeFileInRepository(ctx, opts.Name, label, request.ProbeToken)
	})
	if seesOnlyDifferentRepositories(failures) {
		return &locking.RetryableError{Cause: refusal}
	}
	return err
}

// maxParallelChecks limits how many nodes or repositories are checked at the same time.
const maxParallelChecks = 32

// checkInParallel calls try for all names in parallel, and returns the errors in the order of the names.
func checkInParallel(names []string, try func(name string) error) []error {
	return parallel.Map(names, maxParallelChecks, try)
}
