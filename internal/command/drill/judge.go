package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/drill"
)

// drillProblem is the reason why a drill did not prove an application. A nil *drillProblem means that the drill passed.
type drillProblem struct {
	result               string           // state.ProofFailed or state.ProofInconclusive
	unencryptedReason    string           // stored unencrypted, so it must not contain log lines or file names
	isNotCausedBySandbox bool             // the sandbox can't have caused the failure
	isBackupIncomplete   bool             // a part of the application is missing from the backup
	failedWorkloads      []drill.Workload // the workloads that failed
	log                  []string
}

func inconclusiveProblem(format string, args ...any) *drillProblem {
	return &drillProblem{result: state.ProofInconclusive, unencryptedReason: fmt.Sprintf(format, args...)}
}

func certainFailure(reason string, log ...string) *drillProblem {
	return &drillProblem{result: state.ProofFailed, unencryptedReason: reason, isNotCausedBySandbox: true, log: log}
}

func workloadFailure(reason string, culprits ...drill.Workload) *drillProblem {
	return &drillProblem{result: state.ProofFailed, unencryptedReason: reason, failedWorkloads: culprits}
}

func isBackupDamage(err error) bool {
	return errors.Is(err, repoerr.ErrDigest) || errors.As(err, new(*contents.DamagedError)) ||
		terminal.ErrorDiagnostics(err)[0].Code == diag.BackupDamaged
}

// problemFromBackupReadError converts an error from reading a backup. Damage is a certain failure, and any other error leaves the
// application not judged.
func problemFromBackupReadError(err error) *drillProblem {
	if isBackupDamage(err) {
		return certainFailure("the backup is damaged", workspace.DescribeErrorWithoutRemedy(err))
	}
	return inconclusiveProblem("the backup can't be read: %s", workspace.DescribeErrorWithoutRemedy(err))
}

// problemEvidentFromBackup returns a problem that is evident from the backup alone, without starting a sandbox, or nil.
func (d *drillRun) problemEvidentFromBackup() *drillProblem {
	switch s := d.selection; {
	case len(s.MissingFromBackup) > 0:
		return &drillProblem{result: state.ProofFailed,
			unencryptedReason:    "the backup does not contain " + words.Some(s.MissingFromBackup),
			isNotCausedBySandbox: true, isBackupIncomplete: true}
	case len(s.RegistryOnlyImages) > 0:
		return inconclusiveProblem(`a drill can't reach a registry, and the backup does not hold %s. `+
			`To store all images: applications { images = "all" }`, words.Some(s.RegistryOnlyImages))
	case slices.Contains(d.startedApplications(), d.Application):
		return nil
	case len(s.SkippedWorkloadPhrases) > 0:
		return inconclusiveProblem("%s", words.Some(s.SkippedWorkloadPhrases))
	}
	return inconclusiveProblem("it was stopped when the backup was made")
}

// problemFromRestoreError converts the error of a failed restore in the sandbox to the drill's problem.
func (d *drillRun) problemFromRestoreError(ctx context.Context, err error) *drillProblem {
	diagnostic := terminal.ErrorDiagnostics(err)[0]
	notBack, hasFinished := errors.AsType[*apply.NotBackError](err)
	down := lists.Filter(d.selection.WorkloadsToStart, func(w drill.Workload) bool {
		isSame := func(o journal.Workload) bool {
			return o.Name == w.Name && (o.Node != "") == (w.Kind == state.ContainerIDPrefix)
		}
		return hasFinished && slices.ContainsFunc(notBack.Down, isSame)
	})
	found := workloadFailure("its restore did not finish")
	switch names := lists.Map(down, func(w drill.Workload) string { return w.Name }); {
	case diagnostic.Code == diag.ServicesDown && len(down) > 0:
		found = workloadFailure(words.Some(names)+words.Plural(len(names), " does", " do")+" not start", down...)
	case hasFinished && len(notBack.Members) > 0:
		found = d.storeMemberProblem(notBack.Members)
	case diagnostic.Code == diag.NoRoom:
		found = inconclusiveProblem("%s has too little free space", d.proof.Node)
	case isBackupDamage(err):
		found = problemFromBackupReadError(err)
	default:
		if err := d.verifyStoredData(ctx); err != nil {
			found = problemFromBackupReadError(err)
		}
	}
	found.log = strings.Split(adviceCommandPattern.ReplaceAllString(diagnostic.Detail, ""), "\n")
	return found
}

// adviceCommandPattern matches the commands that a restore's messages recommend. A drill removes them, because they
// would act on production.
var adviceCommandPattern = regexp.MustCompile(`[.;] [^.;\n]*: (docker|requeen) .*`)

// verifyStoredData returns an error if the application's data in the backup is damaged, or the repository can't be
// reached.
func (d *drillRun) verifyStoredData(ctx context.Context) error {
	repo, err := repository.Open(ctx, d.driller.EffectsOptions().Repositories[d.Repository])
	if err != nil {
		return err
	}
	defer func() { _ = repo.Close() }()
	data := d.selection.Backup.Data
	err = repo.VerifyWanted(ctx, d.Backup.ID, func(object string) bool {
		return slices.ContainsFunc(data, func(held state.BackupData) bool {
			return held.Object == object && held.Folder == ""
		})
	})
	for _, held := range data {
		if err == nil && held.Folder != "" {
			err = repo.VerifySourceBeforeRestore(ctx, d.Backup.ID, held)
		}
	}
	return err
}

// defaultCheckTimeout is how long a running application may take to listen and answer, unless service_timeout is set.
const defaultCheckTimeout = 2 * time.Minute

func (d *drillRun) checkTimeout() time.Duration {
	return cmp.Or(cluster.RecoveryRules(d.driller.Config()).ServiceTimeout, defaultCheckTimeout)
}

// retryCheck repeats check until it passes, fails for good, the sandbox stops or the timeout expires. It returns the
// last problem, or nil.
func (d *drillRun) retryCheck(
	ctx context.Context, timeout time.Duration, check func() *drillProblem,
) (found *drillProblem) {
	deadline := time.Now().Add(timeout)
	shownReason := ""
	// The caller checks the context's error.
	_ = health.PollUntilSteady(ctx, workspace.SystemClock{}, deadline, time.Second, func() (bool, error) {
		found = check()
		select {
		case <-d.sandbox.Ended():
			return true, nil
		default:
		}
		if found == nil {
			return true, nil
		}
		if found.result == state.ProofFailed && len(found.failedWorkloads) == 0 { // no workload could still recover
			return true, nil
		}
		hasWaitedLong := time.Until(deadline) < timeout-10*time.Second
		if found.unencryptedReason != shownReason && hasWaitedLong {
			shownReason = found.unencryptedReason
			d.printProgress("  waiting up to %s: %s", words.Span(time.Until(deadline).Round(time.Second)), shownReason)
		}
		return false, nil
	})
	return found
}

// oneReplicaHealthCheck returns the health check for a workload in the sandbox, which requires one running replica.
func (d *drillRun) oneReplicaHealthCheck(w drill.Workload) state.Debt {
	if w.Kind == state.ContainerIDPrefix {
		// The restore has already compared the container's health while it waited.
		return state.Debt{Name: w.Name, Node: d.proof.Node, MayBeUnhealthy: true}
	}
	return state.Debt{Name: w.Name, Replicas: 1}
}

// checkApplication checks once that the workloads run and listen on their ports, that the databases have their rows,
// and that the expected page is served. It returns the first problem, or nil.
func (d *drillRun) checkApplication(ctx context.Context) *drillProblem {
	findings, unlisted := d.checker.JudgeOnce(ctx, lists.Map(d.selection.WorkloadsToStart, d.oneReplicaHealthCheck))
	listening, err := d.sandboxEffects.Drills.ListeningPorts(ctx, d.proof.Node)
	if err := errors.Join(unlisted, err); err != nil {
		return inconclusiveProblem("the sandbox does not answer: %s", workspace.DescribeErrorWithoutRemedy(err))
	}
	for _, w := range d.selection.WorkloadsToStart {
		if lists.Find(findings, func(f health.Finding) bool { return f.ID() == d.oneReplicaHealthCheck(w).ID() }).Running == 0 {
			return workloadFailure(w.Name+" does not stay up", w)
		}
		for _, port := range d.Backup.Listening[w.ID()] {
			if !slices.Contains(listening[w.ID()], port) {
				return workloadFailure(fmt.Sprintf("%s does not listen on port %d", w.Name, port), w)
			}
		}
	}
	if found := d.compareRowCounts(ctx, ""); found != nil {
		return found
	}
	return d.checkExpectedPageIsServed(ctx, listening)
}

// checkExpectedPageIsServed returns nil if any port of the application serves the expected page, or if no page is expected.
func (d *drillRun) checkExpectedPageIsServed(ctx context.Context, listening state.Listening) *drillProblem {
	if d.ExpectedURLPath == "" && d.ExpectedPageText == "" {
		return nil
	}
	own := lists.Filter(d.selection.WorkloadsToStart, func(w drill.Workload) bool { return w.ApplicationName == d.Application })
	found := workloadFailure("no port serves the expected page")
	for _, w := range own {
		for _, port := range listening[w.ID()] {
			err := checkPageContainsText(ctx, d.workloadPortDialer(w.Name, port), d.ExpectedURLPath, d.ExpectedPageText)
			if err == nil {
				d.printProgress("  port %d of %s serves the expected page", port, w.Name)
				return nil
			}
			if !w.IsDatabase {
				found.log = append(found.log, fmt.Sprintf("port %d of %s: %v", port, w.Name, err))
			}
		}
		if !w.IsDatabase {
			found.failedWorkloads = append(found.failedWorkloads, w)
		}
	}
	return found
}

// workloadPortDialer returns a function that connects to a port of the named workload's current container.
func (d *drillRun) workloadPortDialer(name string, port int) func(context.Context) (net.Conn, error) {
	return func(ctx context.Context) (net.Conn, error) {
		running, err := d.sandboxEffects.Drills.RunningContainerIDsByName(ctx, d.proof.Node)
		if len(running[name]) == 0 {
			return nil, errors.Join(err, errors.New(name+" is not running"))
		}
		return d.sandbox.DialPort(ctx, running[name][0], port)
	}
}

// checkPageContainsText requests path, and returns an error unless the response is successful and contains text. It sends every
// redirect to the same port, as a proxy in front of the application would.
func checkPageContainsText(ctx context.Context, dial func(context.Context) (net.Conn, error), path, text string) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	connect := func(context.Context, string, string) (net.Conn, error) { return dial(ctx) }
	jar, _ := cookiejar.New(nil) // New can't fail without options
	client := http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true, DialContext: connect,
		DialTLSContext: connect},
		CheckRedirect: func(next *http.Request, earlier []*http.Request) error {
			next.Header.Set("X-Forwarded-Proto", next.URL.Scheme)
			if len(earlier) >= 10 {
				return http.ErrUseLastResponse
			}
			return nil
		}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/"+strings.TrimPrefix(path, "/"),
		nil)
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	page, err := io.ReadAll(io.LimitReader(response.Body, 8<<20))
	switch {
	case response.StatusCode/100 != 2:
		return fmt.Errorf("%s returns %s", request.URL.Path, response.Status)
	case err == nil && !strings.Contains(string(page), text):
		return fmt.Errorf("%s returns a page without %q", request.URL.Path, text)
	}
	return err
}

// finalProblemOfAttempt returns the final problem of an attempt, or nil. It adds the failed workloads' logs, and changes the
// result to "not judged" if the sandbox may have caused a failure, or if the application started from suspect data.
func (d *drillRun) finalProblemOfAttempt(ctx context.Context, found *drillProblem) *drillProblem {
	suspect := lists.FindPointer(d.selection.Backup.Data, (*state.BackupData).IsSuspect)
	if found == nil && suspect != nil {
		return inconclusiveProblem("it starts, but its copy of %s is at risk (%s)", suspect.ID(), diag.DataShrunk)
	}
	logs := map[string][]string{}
	if found != nil {
		if shortage := d.sandbox.DescribeResourceShortage(); shortage != "" {
			return inconclusiveProblem("%s", shortage)
		}
		for _, w := range found.failedWorkloads {
			logs[w.Name] = d.sandboxEffects.Drills.LastLogLines(ctx, d.proof.Node, w.Name)
		}
	}
	return discountSandboxCauses(found, logs, d.selection.SkippedWorkloadPhrases)
}

// networkErrorPattern matches the log lines of a program that can't resolve or reach a host.
var networkErrorPattern = regexp.MustCompile(`(?i)network is unreachable|network unreachable|ENETUNREACH|EAI_AGAIN|` +
	`temporary failure (in name resolution|resolving)|could not be resolved|no such host|server misbehaving|` +
	`could not resolve (host|address)|host not found in|` +
	`(\[Errno -3\]|(getaddrinfo|to address|resolve).*:) Try again|UnknownHostException|bad address '`)

// discountSandboxCauses adds the logs of the failed workloads to a problem, and changes its result to "not judged" if
// the limits of the sandbox may explain every failure. notStarted describes the workloads that a drill can't start. If
// there are any, even a drill without problems is not judged.
func discountSandboxCauses(found *drillProblem, logs map[string][]string, notStarted []string) *drillProblem {
	if found == nil && len(notStarted) > 0 {
		return inconclusiveProblem("%s. The rest started", words.Some(notStarted))
	}
	if found == nil || len(found.failedWorkloads) == 0 {
		return found
	}
	var sandboxCauses []string
	for _, w := range found.failedWorkloads {
		prefixed := lists.Map(logs[w.Name], func(line string) string { return w.Name + " | " + line })
		found.log = append(found.log, prefixed...)
		switch {
		case len(w.DeniedHostResources) > 0:
			sandboxCauses = append(sandboxCauses, w.Name+" may need "+words.Some(w.DeniedHostResources))
		case w.IsDatabase:
			found.isNotCausedBySandbox = true
		case len(notStarted) > 0:
			sandboxCauses = append(sandboxCauses, words.Some(notStarted))
		case slices.ContainsFunc(logs[w.Name], networkErrorPattern.MatchString):
			sandboxCauses = append(sandboxCauses, w.Name+" needs the internet, or a host outside the drill")
		}
	}
	if len(sandboxCauses) == len(found.failedWorkloads) {
		found.result = state.ProofInconclusive
		found.unencryptedReason += ": " + words.Some(lists.SortedUnique(sandboxCauses))
	}
	return found
}

// setProofFromProblem fills in the drill's proof from its final problem. nil means that the application is proved.
func (d *drillRun) setProofFromProblem(found *drillProblem) {
	p := &d.proof
	if found == nil {
		p.Result = state.ProofPassed
		p.Checked = d.describeCheckedContent()
		p.Took = d.driller.Now().Sub(p.At).Round(time.Millisecond)
		return
	}
	p.Result = found.result
	p.Reason = diag.Hide(found.unencryptedReason)
	p.Certain = found.isNotCausedBySandbox
	p.Incomplete = found.isBackupIncomplete
	p.Log = lists.Map(found.log, func(line string) string {
		return diag.Hide(strings.Join(strings.FieldsFunc(line, unicode.IsControl), " "))
	})
}
