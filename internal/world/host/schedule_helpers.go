package host

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// UploadHelpersForPlatforms uploads a schedule's requeen to the host, and the binaries that its runs may upload to other
// nodes: requeen for the other platforms, and requeen-host for all. It skips those that the host has. It returns one
// line for each of the latter, with the file name that those runs look for and the binary's path.
func (h *Host) UploadHelpersForPlatforms(ctx context.Context, systems []string) ([]byte, error) {
	own, err := h.ensureWholeProgram(ctx)
	if err != nil {
		return nil, err
	}
	var list []byte
	for _, system := range append([]string{own.system}, systems...) {
		files, notFound := h.pool.helpers.binariesToCarry(system, system == own.system)
		if notFound != nil {
			return nil, notFound
		}
		for _, name := range slices.Sorted(maps.Keys(files)) {
			kind := helperProgram
			if system != own.system { // It can't be run here as a check.
				kind = programKind{name: "helper" + strings.TrimPrefix(name, "requeen"), check: "true"}
			}
			path, err := h.ensureProgram(ctx, files[name], kind)
			if err != nil {
				return nil, err
			}
			list = fmt.Appendf(list, "%s %s\n", name, path)
		}
	}
	return list, nil
}

// binariesToCarry returns the binaries that a schedule needs for nodes of a platform, by their file names.
func (hs *HelperBinaryFinder) binariesToCarry(system string, isOfSchedule bool) (map[string]*helperFile, *HelperError) {
	files := map[string]*helperFile{}
	whole, notFound := hs.findBinary(system, wholeProgram)
	if notFound != nil {
		return nil, notFound
	}
	if !isOfSchedule {
		files[helperFileName(system)] = whole
	}
	if small, _ := hs.findBinary(system, anyProgram); small != nil && small.path != whole.path {
		files[hostProgramFileName(system)] = small
	}
	return files, nil
}
