package source

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"path"
	"testing"
	"testing/synctest"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

// volumeDaemon answers the requests of a connection in order, and never those for the volume "hung".
type volumeDaemon struct {
	ClusterAccess
	client *engine.Client
}

func (d volumeDaemon) Volume(ctx context.Context, _, name string) (state.Volume, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return d.client.Volume(ctx, name)
}

func dialVolumeDaemon(context.Context) (net.Conn, error) {
	client, server := net.Pipe()
	go func() {
		for requests, hangs := bufio.NewReader(server), false; ; {
			req, err := http.ReadRequest(requests)
			if err != nil {
				return
			}
			body := "{}"
			if req.Method == http.MethodHead {
				body = ""
			}
			if hangs = hangs || path.Base(req.URL.Path) == "hung"; !hangs {
				_, _ = fmt.Fprintf(server, "HTTP/1.1 200 OK\r\nApi-Version: 1.47\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
			}
		}
	}()
	return client, nil
}

func TestAHungVolumePluginFailsOnlyItsOwnVolume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, err := engine.New(dialVolumeDaemon)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		items := lists.Map([]string{"before", "hung", "after"}, func(name string) *batchItem {
			return newItem(ports.DataRequest{Source: state.BackupData{Kind: state.DataVolume, Volume: name}})
		})
		New(volumeDaemon{client: client}).inspectVolumes(t.Context(), items)
		for _, it := range items {
			if name := it.req.Source.Volume; (it.err != nil) != (name == "hung") {
				t.Errorf("%s: %v", name, it.err)
			}
		}
	})
}
