package planning

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strconv"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/schedulespec"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// missingRepositoryAccess is the access to repositories that a recovery onto new hosts would lack.
type missingRepositoryAccess struct {
	missingLogins []plan.LoginLack
	// unwritableReasonByRepository holds the reason why this machine can't write to a repository, by the repository's name.
	unwritableReasonByRepository map[string]string
}

// maxParallelLogins limits how many nodes try their login at a server at the same time.
const maxParallelLogins = 32

// testRepositoryAccessForRecovery finds the access to repositories that a recovery onto new hosts would lack. It does
// so once, and only if the swarm is lost.
func (b *builder) testRepositoryAccessForRecovery(ctx context.Context, st *state.State) {
	if b.accessMissingOnNewHosts != nil || b.ws.HostConnections() == nil || b.ws.ScheduleNodeName != "" {
		return
	}
	if st.Swarm != nil || !slices.ContainsFunc(st.Hosts, observation.IsHostWithoutSwarmState) {
		return
	}
	access := &missingRepositoryAccess{unwritableReasonByRepository: b.findUnwritableRepositories(ctx, st)}
	for _, block := range b.ws.Config().Backups {
		access.missingLogins = append(access.missingLogins, b.findMissingLogins(ctx, st, &block)...)
	}
	b.accessMissingOnNewHosts = access
}

// findUnwritableRepositories returns why this machine can't write to the repositories that have backups, by their names.
func (b *builder) findUnwritableRepositories(ctx context.Context, st *state.State) map[string]string {
	causes := map[string]string{}
	if onlyReads := b.noLock || b.ws.AsOf != "" || !b.ws.Config().Capabilities().StoresBackups; onlyReads {
		return causes
	}
	for _, declared := range b.ws.Config().Repositories {
		if seen := st.Repository(declared.Name); seen == nil || len(seen.Backups) == 0 {
			continue
		}
		r, err := repository.Open(ctx, b.ws.RepositoryOptions(b.ws.Config(), declared, ""))
		if err == nil {
			err = errors.Join(r.TryStore(ctx), r.Close())
		}
		if err != nil {
			causes[declared.Name] = describeRepositoryError(err)
		}
	}
	return causes
}

// testKeysForSchedules finds out whether the credentials that a plan gives to schedules can destroy old versions. The test
// writes to the bucket, so a plan that only reads leaves it to the step.
func (b *builder) testKeysForSchedules(ctx context.Context, p *document.Plan, _ *state.State) (hasTested bool) {
	if onlyReads := b.noLock || b.ws.AsOf != ""; onlyReads || b.ws.HostConnections() == nil {
		return false
	}
	for _, name := range p.UntestedKeys {
		b.keySafetyByRepository[name] = repository.ProbeCredentials(ctx,
			b.ws.RepositoryOptions(b.ws.Config(), *b.ws.Config().Repository(name), ""))
	}
	return len(p.UntestedKeys) > 0
}

// findMissingLogins returns the repositories of a backup block that a new host needs and can't reach.
func (b *builder) findMissingLogins(ctx context.Context, st *state.State, block *schema.Backup) (missing []plan.LoginLack) {
	nodes := lists.Filter(NodeNames(b.ws.Config()), func(node string) bool {
		h := st.Host(node)
		return h != nil && observation.IsHostWithoutSwarmState(*h) &&
			(runsSchedule(block, node) || mayWriteDirectlyToStorage(block, node))
	})
	if block.Schedule != nil && slices.Contains(nodes, block.Schedule.On) {
		missing = b.findMissingFileRepositoryDirs(ctx, block)
	}
	for _, name := range schedulespec.SFTPRepositories(b.ws.Config(), block) {
		schedulespec.WithSFTPServer(ctx, b.ws, st, name, func(ctx context.Context, server repository.Server) {
			results := parallel.Map(nodes, maxParallelLogins, func(node string) plan.LoginLack {
				return b.trySFTPLoginFromNode(ctx, block, name, server, node)
			})
			missing = append(missing, lists.Filter(results, func(l plan.LoginLack) bool { return l.Reason != "" })...)
		})
	}
	return missing
}

// findMissingFileRepositoryDirs returns the file:// repositories of a backup block whose directories its schedule's host lacks.
func (b *builder) findMissingFileRepositoryDirs(ctx context.Context, block *schema.Backup) (missing []plan.LoginLack) {
	h, isConnected := b.ws.Host(block.Schedule.On)
	if !isConnected {
		return nil
	}
	for _, name := range block.Places() {
		u, err := url.Parse(b.ws.Config().Repository(name).URL)
		if err != nil || u.Scheme != "file" {
			continue
		}
		out, err := h.Output(ctx, ssh.Command{Script: `[ -d "$1" ] || echo missing`, Args: []string{u.Path}, Root: true})
		if err == nil && out != "" {
			missing = append(missing, plan.LoginLack{Backup: block.Name, Repository: name, Node: block.Schedule.On,
				Reason: "the host has no directory " + u.Path,
				Remedy: "Mount the same share on that host, writable for root."})
		}
	}
	return missing
}

func runsSchedule(block *schema.Backup, node string) bool {
	return block.Schedule != nil && block.Schedule.On == node
}

// mayWriteDirectlyToStorage reports whether restic on a node may write the data of a backup block straight to the storage.
func mayWriteDirectlyToStorage(block *schema.Backup, node string) bool {
	isOnNode := func(d schema.Data) bool { return d.Node == node }
	return block.Direct && (block.Applications != nil || slices.ContainsFunc(block.Data, isOnNode))
}

// trySFTPLoginFromNode tries a node's login at the SFTP server of the named repository. The result has no Reason if the
// node has a login, or will get one.
func (b *builder) trySFTPLoginFromNode(
	ctx context.Context, block *schema.Backup, name string, server repository.Server, node string,
) plan.LoginLack {
	lack := plan.LoginLack{Backup: block.Name, Repository: name, Node: node,
		IsDirect: name == block.Repository && mayWriteDirectlyToStorage(block, node)}
	h, isConnected := b.ws.Host(node)
	if needsLogin := lack.IsDirect || runsSchedule(block, node); !isConnected || !needsLogin {
		return lack
	}
	target, _ := schedulespec.SFTPTarget(b.ws.Config().Repository(name))
	asRoot, err := h.TrySFTPLogin(ctx, target)
	switch {
	case err != nil || asRoot.FailureMessage == "": // a host that fails has a finding of its own
		return lack
	case lack.IsDirect:
		lack.Reason = "root's login fails: " + asRoot.FailureMessage
		lack.Remedy = "Give root on that host an SSH key that the server accepts, and connect once by hand. " +
			"Or remove direct = true from the backup block."
		return lack
	case !block.Schedule.Authorize:
		lack.Reason = "root's login fails: " + asRoot.FailureMessage
		lack.Remedy = "Add authorize = true to the schedule block. " +
			"Or give root on that host an SSH key that the server accepts, and connect once by hand."
		return lack
	}
	login, err := server.Login(ctx)
	if err == nil {
		_, err = server.HasKey(ctx, "")
	}
	if err != nil {
		lack.Reason = "requeen can't add a key on the repository's server, because " + err.Error()
		lack.Remedy = "Make .ssh/authorized_keys on the server writable for your user. " +
			"Otherwise the run prints the key, and you must add it by hand."
		return lack
	}
	if asRoot.WasServerReached {
		return lack
	}
	resolved, err := h.TrySFTPLogin(ctx, ssh.Target{Host: login.Host, User: login.User, Port: login.Port})
	if err == nil && !resolved.WasServerReached {
		lack.Reason = resolved.FailureMessage
		lack.Remedy = "Let that host reach port " + strconv.Itoa(login.Port) + " of " + login.Host + "."
	}
	return lack
}
