package lab

import (
	"context"
	"fmt"
	"slices"
)

// moby is the suite of the engine that no suite of Debian has yet. It is built from
// Docker's source, and runs on Debian 13 with sid's containerd, runc and C library.
const moby = "moby"

// The newest release that the module proxy serves whole, and what it calls itself.
const (
	mobyModule  = "github.com/moby/moby/v2"
	mobyRelease = "v2.0.0-beta.18"
	mobyVersion = "29.6.0"
)

// mobyPackages are sid's in the nodes of that engine: what it stands on, and, not in use before
// somebody links them, the coreutils and the sudo that Ubuntu has.
const mobyPackages = currentPackages + " runc libc6 libseccomp2 rust-coreutils libsystemd0 sudo-rs"

// mobySystem is the Debian suite of that engine's nodes.
const mobySystem = "trixie"

// mobySystemPackages include programs that other nodes have from the machine.
var mobySystemPackages = slices.Concat(layerPackages, []string{"libpam-systemd", "procps", "curl"})

// buildEngine builds the engine's programs into a directory: five minutes of
// processor time, once for each release.
func buildEngine(ctx context.Context, dir string, say Progress) error {
	say("building Docker Engine " + mobyVersion + " from its source; that takes some minutes, once")
	args := []string{"GOBIN=" + dir, "CGO_ENABLED=0", "GOFLAGS=", "GOWORK=off", "go", "install", "-trimpath",
		"-ldflags=-s -w -X " + mobyModule + "/dockerversion.Version=" + mobyVersion}
	for _, program := range []string{"dockerd", "docker-proxy"} {
		args = append(args, mobyModule+"/cmd/"+program+"@"+mobyRelease)
	}
	if _, err := run(ctx, "env", args...); err != nil {
		return fmt.Errorf("the engine %s can't be built; the machine must reach its Go module proxy: %w", mobyVersion, err)
	}
	return nil
}
