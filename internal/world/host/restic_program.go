package host

import (
	"cmp"
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// resticVersionTimeout limits how long "restic version" may take on this machine.
const resticVersionTimeout = 30 * time.Second

// localRestic describes the restic binary on the machine where requeen runs.
type localRestic struct {
	state.Restic
	binary *helperFile
}

// findLocalRestic looks up the restic binary with the given name, or "restic" in PATH if name is empty, and reads its
// version. It returns the zero value if the binary is missing or does not run.
func findLocalRestic(name string) localRestic {
	path, err := exec.LookPath(cmp.Or(name, "restic"))
	if err != nil {
		return localRestic{}
	}
	ctx, cancel := context.WithTimeout(context.Background(), resticVersionTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, path, "version").Output()
	if err != nil {
		return localRestic{}
	}
	found := localRestic{Restic: state.ParseResticVersion(string(out)), binary: &helperFile{path: path}}
	if binary, err := elf.Open(path); err != nil {
		found.System = ""
	} else {
		_ = binary.Close()
	}
	return found
}

// LocalRestic returns the version and platform of the restic binary on this machine. The binary is run only once.
func (p *Pool) LocalRestic() state.Restic { return p.localRestic().Restic }

// EnsureRestic returns the path of a usable restic binary on the host. If the host's own is missing or unusable, it uploads
// this machine's, unless that copy is already there. If neither works, the error is a diagnostic with the code
// ResticMissing.
func (h *Host) EnsureRestic(ctx context.Context) (string, error) {
	release, err := ssh.Acquire(ctx, h.uploadLock)
	if err != nil {
		return "", err
	}
	defer release()
	if h.resticPath == "" {
		h.resticPath, err = h.findOrUploadRestic(ctx)
	}
	return h.resticPath, err
}

func (h *Host) findOrUploadRestic(ctx context.Context) (string, error) {
	facts, err := h.platformAndResticFacts(ctx, ssh.Command{Script: scripts.FindRestic, Root: true})
	if err != nil {
		return "", err
	}
	seen := state.Host{
		Name: h.Target().Name, System: goSystem(facts["uname"]), Restic: state.ParseResticVersion(facts["restic"]),
	}
	if seen.Restic.IsUsable() {
		return facts["restic_path"], nil
	}
	local := h.pool.localRestic()
	if lack := local.LackOn(&seen); lack.Exists() {
		return "", MissingResticError(lack)
	}
	path, err := h.ensureProgram(ctx, local.binary, resticProgram)
	var helperErr *HelperError
	if errors.As(err, &helperErr) {
		return "", MissingResticError(state.ResticLack{
			Node: seen.Name, Remedy: state.InstallResticRemedy(seen.Name),
			Reason: fmt.Sprintf("%s has no usable restic, and this machine's restic can't be used instead: %s",
				seen.Name, helperErr.diagnostic().Detail),
		})
	}
	return path, err
}

// MissingResticError returns the diagnostic for a node that has no usable restic, with the code ResticMissing.
func MissingResticError(lack state.ResticLack) error {
	row, _ := diag.Lookup(diag.ResticMissing)
	return diag.Diagnostic{
		Severity: diag.Error, Code: diag.ResticMissing, Node: lack.Node, Summary: row.Title,
		Detail: words.Sentence("The backup is incremental, but " + lack.Reason), Remedy: lack.Remedy,
	}
}
