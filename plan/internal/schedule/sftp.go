package schedule

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// unneededSFTPLogins returns the logins at SFTP servers that the schedule of a backup has on node n, and that the
// configuration does not give it there.
func (p *Planner) unneededSFTPLogins(n *cluster.Node, backup string) (logins []document.Access) {
	key := n.Host.Access.Key(p.Cluster.Declared.Cluster.Name, backup)
	if key == nil || key.Public == "" {
		return nil
	}
	b := p.Cluster.Declared.Backup(backup)
	keepsKey := b != nil && b.Schedule != nil && b.Schedule.On == n.Declared.Name && b.Schedule.Authorize
	for _, route := range key.Routes {
		server, isSFTP := route.SFTPServer()
		if !isSFTP || keepsKey && p.usesSFTPLogin(b, server, route) {
			continue
		}
		login := document.Access{Server: server, User: route.User, Port: route.Port, Key: key.Public}
		if keepsKey {
			login.On = n.Declared.Name
		}
		logins = append(logins, login)
	}
	return logins
}

// usesSFTPLogin reports whether a repository of block b is reached with a route to the named server.
func (p *Planner) usesSFTPLogin(b *schema.Backup, server string, route state.Route) bool {
	return slices.ContainsFunc(b.Places(), func(label string) bool {
		r := p.Cluster.Declared.Repository(label)
		if r == nil {
			return false
		}
		u, err := url.Parse(r.URL)
		return err == nil && u.Scheme == "sftp" && strings.EqualFold(u.Hostname(), server) &&
			slices.Contains([]string{"", route.User}, u.User.Username()) &&
			slices.Contains([]string{"", strconv.Itoa(route.Port)}, u.Port())
	})
}

// planSFTPRevocations adds the steps that remove the key of a backup's schedule on node n from the SFTP servers where
// it is no longer needed. They must precede the step that installs that schedule again: a changed URL may lead to the
// same authorized_keys.
func (p *Planner) planSFTPRevocations(n *cluster.Node, backup string) {
	for _, login := range p.unneededSFTPLogins(n, backup) {
		p.addSSHAccessStep(n, document.Revoke, backup, login,
			fmt.Sprintf("The schedule of backup %q on %s no longer needs its login as %s on the SFTP server %s. "+
				"Removes its key from that user's .ssh/authorized_keys.", backup, n.Declared.Name, login.User, login.Server))
	}
}

// whySFTPLoginsChange returns the reason to install a schedule again that has a login which it does not need, or "".
func (p *Planner) whySFTPLoginsChange(n *cluster.Node, backup string) string {
	logins := lists.Filter(p.unneededSFTPLogins(n, backup), func(l document.Access) bool { return l.On != "" })
	if len(logins) == 0 {
		return ""
	}
	return "it still has a login on the SFTP server " + logins[0].Server
}
