//go:build lab && torture

package scenario

import (
	"strings"
	"testing"
)

const passwordsScript = `set -e
printf first-value | docker secret create pw_v1 -
docker service create -d --no-resolve-image --name db --dns 127.0.0.1 -u app --stop-signal INT --secret pw_v1 \
	-e PGUSER=postgres -e APP_PASSWORD=first-value --mount src=rows,dst=/data localhost/postgres:1 /start
timeout 120 sh -c 'until docker exec $(docker ps -qf name=db) pg_isready; do sleep 1; done'`

// TestARestoreNamesRotatedPasswords restores a database whose service has another secret and password variable by now.
func TestARestoreNamesRotatedPasswords(t *testing.T) {
	h := newRealHost(t, "rotated", "postgres")
	h.on(h.manager, passwordsScript)
	h.firstBackup()
	h.on(h.manager, `printf second-value | docker secret create pw_v2 - &&
		docker service update -q --secret-rm pw_v1 --secret-add pw_v2 --env-add APP_PASSWORD=second-value db`)
	result := h.applies(0, "-restore=latest", "-only=database.db")
	h.prints(result, "Left to do:", "secret pw_v2", "variable APP_PASSWORD")
	if output := result.both(); strings.Contains(output, "first-value") || strings.Contains(output, "second-value") {
		t.Errorf("a password is printed:\n%s", output)
	}
}
