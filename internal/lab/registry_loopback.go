package lab

import (
	"context"
	"path/filepath"
)

// LoopbackRegistry is the address of the registry that StartLoopbackRegistry runs.
const LoopbackRegistry = "localhost:5000"

const startLoopbackRegistry = `set -e
echo '{version: 0.1, storage: {filesystem: {rootdirectory: /images}}, http: {addr: "127.0.0.1:5000"}}' >/etc/registry.yml
docker run -d --name registry --network host --label io.requeen.backup=false --stop-signal KILL -v /etc/registry.yml:/config.yml \
	localhost/registry:2 docker-registry serve /config.yml`

// StartLoopbackRegistry runs a registry without a login on a node, as the container registry. No backup takes it.
func (l *Lab) StartLoopbackRegistry(ctx context.Context, node string, say Progress) error {
	images, err := sampleImages(ctx, say)
	if err != nil {
		return err
	}
	return l.locked(ctx, func(st *state) error {
		if err := st.engine(node).importAs(ctx, filepath.Join(images, "registry.tar"), "localhost/registry:2"); err != nil {
			return err
		}
		_, err := st.exec(ctx, node, startLoopbackRegistry)
		return err
	})
}
