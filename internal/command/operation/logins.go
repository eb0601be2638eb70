package operation

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// loginTime bounds the questions about the logins at one SFTP server.
const loginTime = 45 * time.Second

// sftpTarget returns the server in a repository's URL, and reports whether it is an SFTP server.
func sftpTarget(r *schema.Repository) (ssh.Target, bool) {
	if r == nil {
		return ssh.Target{}, false
	}
	u, err := url.Parse(r.URL)
	if err != nil || u.Scheme != "sftp" {
		return ssh.Target{}, false
	}
	port, _ := strconv.Atoi(u.Port())
	return ssh.Target{Host: u.Hostname(), User: u.User.Username(), Port: port}, true
}

// sftpPlaces returns the labels of a backup's repositories that are on SFTP servers.
func sftpPlaces(cfg *schema.Config, b *schema.Backup) []string {
	return lists.Filter(b.Places(), func(label string) bool {
		_, isSFTP := sftpTarget(cfg.Repository(label))
		return isSFTP
	})
}

// AuthorizedPlaces returns those of sftpPlaces that are to accept the key of the backup's schedule.
func AuthorizedPlaces(cfg *schema.Config, b *schema.Backup) []string {
	if b.Schedule == nil || !b.Schedule.Authorize {
		return nil
	}
	return sftpPlaces(cfg, b)
}

// withServer calls f with the SFTP server of a repository that this machine has read.
func (s *Session) withServer(ctx context.Context, st *state.State, label string, f func(context.Context, repository.Server)) {
	if seen := st.Repository(label); seen == nil || seen.Looked != state.Present {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, loginTime)
	defer cancel()
	options := s.RepositoryOptions(s.cfg, *s.cfg.Repository(label), "")
	options.AsOf = "" // schedules log in to the present
	r, err := repository.Open(ctx, options)
	if err != nil {
		return // the observation has opened it
	}
	defer func() { _ = r.Close() }()
	if server, ok := r.Server(); ok {
		f(ctx, server)
	}
}

// compareLogins marks a schedule as stale if installing it again would renew its login at an SFTP server.
func (s *Session) compareLogins(ctx context.Context, st *state.State) {
	for _, b := range s.cfg.Backups {
		for _, label := range AuthorizedPlaces(s.cfg, &b) {
			on := st.Host(b.Schedule.On)
			if on == nil || s.scheduledOn != "" || on.Schedule(s.cfg.Cluster.Name, b.Name) == nil {
				continue
			}
			s.withServer(ctx, st, label, func(ctx context.Context, server repository.Server) {
				if isLoginOutdated(ctx, server, on.Access.Key(s.cfg.Cluster.Name, b.Name)) {
					have := on.Schedule(s.cfg.Cluster.Name, b.Name)
					have.Stale = append(have.Stale, "the login at repository "+label)
				}
			})
		}
	}
}

// isLoginOutdated reports whether a server lacks a key that can be added, or has another host key than the
// schedule knows. key may be nil.
func isLoginOutdated(ctx context.Context, server repository.Server, key *state.ScheduleKey) bool {
	if key == nil || key.Public == "" {
		return true
	}
	if has, err := server.HasKey(ctx, key.Public); !has && err == nil {
		return true
	}
	login, err := server.Login(ctx)
	route := key.Route(host.ServerRoute(login.Alias))
	if err != nil || login.IsCA || route == nil || route.Address != login.Host || route.Port != login.Port {
		return false
	}
	return !slices.Equal(route.HostKeys, ssh.Fingerprints(strings.Fields(login.HostKey)[1:]))
}

// tryNewHosts finds, once, the access to repositories that a recovery onto hosts in no swarm would lack.
func (s *Session) tryNewHosts(ctx context.Context, st *state.State) {
	isNew := func(h state.Host) bool { return h.Looked == state.Present && h.Fresh() }
	if st.Swarm != nil || s.pool == nil || s.scheduledOn != "" || s.triedLogins || !slices.ContainsFunc(st.Hosts, isNew) {
		return
	}
	s.triedLogins, s.cannotStore = true, s.tryStores(ctx, st)
	for _, b := range s.cfg.Backups {
		needed := lists.Filter(s.cfg.Nodes, func(n schema.Node) bool {
			h, runsSchedule := st.Host(n.Name), b.Schedule != nil && b.Schedule.On == n.Name
			return h != nil && isNew(*h) && (runsSchedule || writesDirectly(&b, n.Name))
		})
		if b.Schedule != nil && slices.ContainsFunc(needed, func(n schema.Node) bool { return n.Name == b.Schedule.On }) {
			s.loginLacks = append(s.loginLacks, s.shareLacks(ctx, &b)...)
		}
		for _, label := range sftpPlaces(s.cfg, &b) {
			s.withServer(ctx, st, label, func(ctx context.Context, server repository.Server) {
				lacks := make([]plan.LoginLack, len(needed))
				names := lists.Map(needed, func(n schema.Node) string { return n.Name })
				TryEach(names, func(node string) error {
					lacks[slices.Index(names, node)] = s.loginLack(ctx, &b, label, server, node)
					return nil
				})
				s.loginLacks = append(s.loginLacks, lists.Filter(lacks, func(l plan.LoginLack) bool { return l.Reason != "" })...)
			})
		}
	}
}

// shareLacks returns the file:// repositories of a backup whose directories its schedule's host does not have.
func (s *Session) shareLacks(ctx context.Context, b *schema.Backup) (lacks []plan.LoginLack) {
	h, ok := s.pool.Machine(b.Schedule.On)
	for _, label := range b.Places() {
		u, err := url.Parse(s.cfg.Repository(label).URL)
		if !ok || err != nil || u.Scheme != "file" {
			continue
		}
		if out, err := h.Output(ctx, ssh.Command{Script: `[ -d "$1" ] || echo missing`, Args: []string{u.Path}, Root: true}); err == nil && out != "" {
			lacks = append(lacks, plan.LoginLack{Backup: b.Name, Repository: label, Node: b.Schedule.On,
				Reason: "it has no directory " + u.Path, Remedy: "Mount the same share there, writable for root."})
		}
	}
	return lacks
}

// tryStores returns why this machine can't write to the repositories that have backups, by their labels.
func (s *Session) tryStores(ctx context.Context, st *state.State) map[string]string {
	causes, onlyReads := map[string]string{}, s.NoLock || s.AsOf != ""
	for _, declared := range s.cfg.Repositories {
		if seen := st.Repository(declared.Name); onlyReads || seen == nil || len(seen.Backups) == 0 {
			continue
		}
		r, err := repository.Open(ctx, s.RepositoryOptions(s.cfg, declared, ""))
		if err == nil {
			err = errors.Join(r.TryStore(ctx), r.Close())
		}
		if err != nil {
			causes[declared.Name] = causeOf(err)
		}
	}
	return causes
}

// writesDirectly reports whether a node's restic may write data of a backup to the storage itself.
func writesDirectly(b *schema.Backup, node string) bool {
	return b.Direct && (b.Applications != nil || slices.ContainsFunc(b.Data, func(d schema.Data) bool { return d.Node == node }))
}

// loginLack tries a node's login at a server. The result has no Reason if the node has a login, or will get one.
func (s *Session) loginLack(ctx context.Context, b *schema.Backup, label string, server repository.Server, node string) plan.LoginLack {
	lack := plan.LoginLack{Backup: b.Name, Repository: label, Node: node, IsDirect: label == b.Repository && writesDirectly(b, node)}
	runsSchedule := b.Schedule != nil && b.Schedule.On == node
	h, ok := s.pool.Machine(node)
	if !ok || !lack.IsDirect && !runsSchedule {
		return lack
	}
	target, _ := sftpTarget(s.cfg.Repository(label))
	own, err := h.TrySFTP(ctx, target)
	switch {
	case err != nil || own.Failure == "": // a host that fails has a finding of its own
		return lack
	case lack.IsDirect:
		lack.Reason, lack.Remedy = "root's login fails: "+own.Failure, "Give root there an ssh key that the server accepts, and connect once by hand. Or remove direct = true from the backup block."
		return lack
	case !b.Schedule.Authorize:
		lack.Reason, lack.Remedy = "root's login fails: "+own.Failure, "Add authorize = true to the schedule block. Or give root there an ssh key that the server accepts, and connect once by hand."
		return lack
	}
	login, err := server.Login(ctx)
	if err == nil {
		_, err = server.HasKey(ctx, "")
	}
	if err != nil {
		lack.Reason, lack.Remedy = "requeen can't add a key on its server, because "+err.Error(), "Let your login write to its .ssh/authorized_keys there. Otherwise the run ends with the key to add by hand."
		return lack
	}
	if own.Answered {
		return lack
	}
	if resolved, err := h.TrySFTP(ctx, ssh.Target{Host: login.Host, User: login.User, Port: login.Port}); err == nil && !resolved.Answered {
		lack.Reason, lack.Remedy = resolved.Failure, "Let that host reach port "+strconv.Itoa(login.Port)+" of "+login.Host+"."
	}
	return lack
}

// loginsAtOnce is how many nodes a rehearsal tries side by side.
const loginsAtOnce = 32

// TryEach calls try for all names side by side, and returns the errors in their order.
func TryEach(names []string, try func(name string) error) []error {
	failures, slots := make([]error, len(names)), make(chan struct{}, loginsAtOnce)
	var wg sync.WaitGroup
	for i, name := range names {
		slots <- struct{}{}
		wg.Go(func() {
			failures[i] = try(name)
			<-slots
		})
	}
	wg.Wait()
	return failures
}
