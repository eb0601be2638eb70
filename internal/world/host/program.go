package host

import (
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// programFilesScript prints the paths of a program, its dynamic loader and its shared libraries. The links to libraries
// are not resolved, so that a container still starts after an upgrade has replaced their targets. With
// coreutils-single, the program is a script for the binary coreutils, which also chooses its utility by its own name.
const programFilesScript = `need "$1" readlink
file=$(command -v "$1")
case $(head -c 64 "$file" | tr -d '\000') in '#!'*--coreutils-prog-shebang*) file=$(command -v coreutils) ;; esac
printf '\nprogram %s %s\n' "$1" "$(readlink -f "$file")"
{ ldd "$file" || LD_TRACE_LOADED_OBJECTS=1 "$file" --version; } 2>/dev/null | while read -r name arrow to _; do
	[ "$arrow" = '=>' ] || to=$name
	case $name in /*) kind=loader ;; *) kind=library ;; esac
	case $to in /*) [ ! -f "$to" ] || printf '%s %s %s\n' $kind "${name##*/}" "$to" ;; esac
done`

// ProgramWithLibraries returns the paths of one of the host's programs, such as sleep, and of its dynamic loader and
// libraries. With these files, the program can run in a container of any image.
func (h *Host) ProgramWithLibraries(ctx context.Context, name string) (state.Program, error) {
	if known := h.programsByName.Get(name); known.Name != "" {
		return known, nil
	}
	out, err := h.Output(ctx, ssh.Command{
		Script: scripts.GuardPrelude + programFilesScript, Args: []string{name}, Root: true,
	})
	if err != nil {
		return state.Program{}, h.refused(err)
	}
	program := state.Program{Name: name, Files: map[string]string{}}
	for _, line := range strings.Split(out, "\n") {
		fields := strings.SplitN(line, " ", 3)
		if len(fields) != 3 || !path.IsAbs(fields[2]) {
			continue
		}
		switch fields[0] {
		case "loader":
			program.Loader = fields[1]
			fallthrough
		case "program", "library":
			program.Files[fields[1]] = fields[2]
		}
	}
	if program.Files[name] == "" {
		return program, fmt.Errorf("%s: the program %s was not found", h.Target().Name, name)
	}
	h.programsByName.Set(name, program)
	return program, nil
}
