package move

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/plan/document"
)

// revokeSFTPLogins removes the key of a schedule that was just removed from its SFTP servers. A failure does not stop
// the move, and becomes a task for the user.
func (c *cutOverRun) revokeSFTPLogins(ctx context.Context, world *effects.World, removed ports.ScheduleAt) {
	key := removed.Host.Access.Key(removed.Cluster, removed.Backup)
	if key == nil || key.Public == "" {
		return
	}
	for _, route := range key.Routes {
		server, isSFTP := route.SFTPServer()
		if !isSFTP {
			continue
		}
		err := world.Schedules.Revoke(ctx, ports.AccessAt{Cluster: removed.Cluster, Backup: removed.Backup, Node: removed.Node,
			Access: document.Access{Server: server, User: route.User, Port: route.Port, Key: key.Public}})
		if err != nil {
			task := document.Hazard{Code: diag.KeyNotRevoked, Node: removed.Node,
				Text: words.Sentence(words.Capital(err.Error())), Remedy: diag.Remedy(diag.KeyNotRevoked)}
			c.mover.addUserTasks(task.AsTask(document.TaskRequired))
		}
	}
}
