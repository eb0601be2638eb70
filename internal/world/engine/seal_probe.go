package engine

import (
	"archive/tar"
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/requeen/requeen/internal/state"
)

const (
	// sealTestImage has only links into /usr, which its container gets from the host. So a test needs no download.
	sealTestImage = "localhost/requeen-seal-test:1"
	sealTestHost  = "requeen-listener"
	// sealTestScript prints whether the port $1 of its host accepts a connection. It asks no DNS server.
	sealTestScript = `while read -r address name; do [ "$name" != ` + sealTestHost + ` ] || break; done </etc/hosts
said=$(LC_ALL=C timeout 5 bash -c ': <"/dev/tcp/$0/$1"' "$address" "$1" 2>&1)
case $?/$said in 0/*) echo connected ;; 124/* | *refused* | *'No route'*) echo blocked ;; *) echo "$said" ;; esac`
)

// ConnectsToHost reports whether a new container can open a TCP connection to a port of its host.
func (c *Client) ConnectsToHost(ctx context.Context, port string) (bool, error) {
	found, err := c.InspectImage(ctx, sealTestImage)
	if err == nil && found.ID == "" {
		err = c.importImage(ctx, sealTestImage, linksIntoUsr())
	}
	if err != nil {
		return false, err
	}
	var output strings.Builder
	programs := IsolatedMount{DataMount: state.DataMount{Type: state.MountBind, Source: "/usr", ReadOnly: true}, Target: "/usr"}
	_, err = c.runInNewContainer(ctx, "test the seal", IsolatedCommand{
		Image: sealTestImage, UIDAndGID: "65534:65534", Command: []string{"sh", "-c", sealTestScript, "sh", port},
		Mounts: []IsolatedMount{programs}, Stdout: &output, Stderr: &output, hasNetwork: true,
	})
	answer := strings.TrimSpace(output.String())
	if err == nil && answer != "connected" && answer != "blocked" {
		err = fmt.Errorf("its container has printed %q", answer)
	}
	return answer == "connected", err
}

func linksIntoUsr() io.Reader {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, name := range []string{"bin", "sbin", "lib", "lib64"} {
		_ = w.WriteHeader(&tar.Header{Typeflag: tar.TypeSymlink, Name: name, Linkname: "usr/" + name, Mode: 0o777})
	}
	_ = w.Close() // A buffer accepts every write.
	return &archive
}
