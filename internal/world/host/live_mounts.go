package host

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// InspectLiveMounts inspects mounts as the containers' own processes see them. It returns the mounts with their owner and faults
// filled in, such as being outdated or unreadable. It needs no program in the containers' images.
func (h *Host) InspectLiveMounts(ctx context.Context, machineID string, mounts []state.LiveMount) ([]state.LiveMount, error) {
	mounts = lists.Filter(mounts, func(m state.LiveMount) bool {
		return !strings.ContainsAny(m.Target+m.Path, "\x00\n\r")
	})
	isIndex := func(number int) bool { return number >= 0 && number < len(mounts) }
	var input strings.Builder
	for _, m := range mounts {
		fmt.Fprintf(&input, "%d\n%s\n%s\n%d\n", m.Process, m.Target, m.Path, m.StartedAt.Unix())
	}
	out, err := h.Output(ctx, ssh.Command{
		Script: scripts.CompareContainerMountsWithHost, Args: []string{machineID},
		Stdin: strings.NewReader(input.String()), Root: true,
	})
	if err != nil {
		return nil, h.refused(err)
	}
	for line := range strings.Lines(out) {
		var number int
		if _, err := fmt.Sscanf(line, "unreadable %d", &number); err == nil && isIndex(number) {
			mounts[number].IsUnreadable = true
			continue
		}
		var inside, outside string
		var owner, firstInside, first, count int64
		var changed float64
		var hasFiles bool
		// The owner and the time on the host overwrite those from inside the container.
		_, err := fmt.Sscan(line, &number, &inside, &owner, &changed, &outside, &owner, &changed,
			&firstInside, &first, &count, &hasFiles)
		if err != nil || !isIndex(number) {
			return nil, fmt.Errorf("%s: unexpected answer about a mount: %q", h.Target().Name, line)
		}
		m := &mounts[number]
		seen, current := parseMountedFile(inside), parseMountedFile(outside)
		m.IsOutdated = seen != current
		m.MayBeBelowMount = seen.mayBeBelow(current)
		m.HostOwner = owner
		m.UserOffset = first - firstInside
		m.Seen = &state.MountedPlace{Owner: owner - m.UserOffset, HasFiles: hasFiles}
		m.ChangedAt = time.UnixMilli(int64(changed * 1000))
		if owner < first || owner-first >= count {
			m.Seen.Owner = state.UnmappedOwner
		}
	}
	return mounts, nil
}

// mountedFile identifies the file or directory behind a mount.
type mountedFile struct {
	device, inode string
	isDirectory   bool
}

// parseMountedFile parses the output of stat's format %d:%i:%A.
func parseMountedFile(text string) mountedFile {
	device, rest, _ := strings.Cut(text, ":")
	inode, mode, _ := strings.Cut(rest, ":")
	return mountedFile{device: device, inode: inode, isDirectory: strings.HasPrefix(mode, "d")}
}

// mayBeBelow reports whether a mount may have covered f with current. Files and sockets are often just replaced.
func (f mountedFile) mayBeBelow(current mountedFile) bool {
	return f.device != current.device || f.isDirectory && f != current
}
