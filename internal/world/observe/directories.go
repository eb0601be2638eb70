package observe

import (
	"context"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

const (
	// listFilesTimeout is how long a host may take to list the files of one directory.
	listFilesTimeout = 5 * time.Second
	// minFilesToUsePartialListing is the minimum number of files for which an incomplete listing is used. With that many
	// files, the directory is large; with fewer, the listing has failed.
	minFilesToUsePartialListing = 1000
	// maxDatabaseIdentityFilesPerDir is the maximum number of files per directory that are read to identify database
	// instances.
	maxDatabaseIdentityFilesPerDir = 32
	// retryTimeoutFactor multiplies the timeout for the second attempt of a probe whose failure would raise an alarm.
	retryTimeoutFactor = 3
)

// observeDataDirectories returns the identity of each data directory on a host, for state.Storage.Directories. It lists
// a directory's files only if the directory may have replaced a recorded one, or lost its database.
func (l *look) observeDataDirectories(
	ctx context.Context, m machine, s *state.State, h *state.Host, identifiers identifiersByLocation,
) (list []state.LocalDirectory) {
	wanted := applications.DataDirectories(s.Swarm, h)
	var report host.DirectoryIdentityReport
	var identifying sync.WaitGroup
	identifying.Go(func() { report = l.identifyDirectories(ctx, m, wanted) })
	withoutDatabase := l.sourceIDsWithoutTheirDatabase(ctx, m, wanted, identifiers)
	identifying.Wait()
	var comparisons []fileComparison
	for _, d := range wanted {
		identity := report.IdentityByPath[d.Path.Path]
		if d.Path.Server != "" {
			identity = state.DirectoryIdentity{Share: d.Path.Server}
		}
		observed := state.LocalDirectory{ID: d.SourceID, Identity: identity}
		observed.AreMountsUnknown = mayHaveStartedBeforeMount(d) && !report.HasAllMountTables
		for _, task := range d.TaskContainers {
			if slices.Contains(report.StaleMounts, host.ContainerMountSource{ContainerID: task.ID, HostPath: d.Path.Real}) {
				observed.StartedBeforeMount = lists.AppendIfAbsent(observed.StartedBeforeMount, task.Service)
			}
		}
		copies := backupsToCompareWith(s, h, observed, len(d.TaskContainers) > 0)
		mayBeEmptied := mayHaveLostDatabase(s, h, d.SourceID, slices.Contains(withoutDatabase, d.SourceID))
		if mayBeEmptied {
			copies = backupEntriesThatMayContain(s, d.SourceID)
		}
		if len(copies) > 0 || mayBeEmptied || replacesRecordedVolume(s, h, observed) {
			comparisons = append(comparisons, fileComparison{index: len(list), path: d.Path.Path, copies: copies})
		}
		list = append(list, observed)
	}
	listings := listDirectories(ctx, m, lists.Map(comparisons, func(c fileComparison) string { return c.path }))
	for i, c := range comparisons {
		if !listings[i].IsComplete && len(listings) > 1 { // It gets the whole time and number of files.
			listings[i] = listDirectories(ctx, m, []string{c.path})[0]
		}
		observed := &list[c.index]
		observed.Files = summarizeDirectoryFiles(ctx, m, c.path, listings[i], observed.Identity.BornAt, c.copies)
		observed.IsUnlisted, listings[i] = observed.Files == nil, host.FileListing{}
	}
	return list
}

// fileComparison is a directory whose files are compared with backed-up copies.
type fileComparison struct {
	index  int // among the host's data directories
	path   string
	copies []*state.BackupData
}

func listDirectories(ctx context.Context, m machine, dirs []string) []host.FileListing {
	if len(dirs) == 0 {
		return nil
	}
	call, cancel := bounded(ctx, 2*listFilesTimeout+sizeMeasurementGracePeriod)
	defer cancel()
	return m.ListFiles(call, dirs, listFilesTimeout)
}

// mayHaveStartedBeforeMount reports whether a task may have started before the host mounted the directory's file
// system. That is possible if the directory is in use and is not on the root file system.
func mayHaveStartedBeforeMount(d applications.ServiceDataDirectory) bool {
	isOnOwnMount := d.Path.Mount != "" && d.Path.Mount != "/"
	return len(d.TaskContainers) > 0 && isOnOwnMount
}

// identifyDirectories asks the host for the identities of the wanted directories, and for the tasks whose mounts of
// them are out of date. It retries once if the answer is incomplete.
func (l *look) identifyDirectories(
	ctx context.Context, m machine, wanted []applications.ServiceDataDirectory,
) host.DirectoryIdentityReport {
	var paths []string
	var mounts []host.ContainerMountSource
	for _, d := range wanted {
		if d.Path.Server == "" {
			paths = append(paths, d.Path.Path)
		}
		if mayHaveStartedBeforeMount(d) {
			for _, task := range d.TaskContainers {
				mounts = append(mounts, host.ContainerMountSource{ContainerID: task.ID, HostPath: d.Path.Real})
			}
		}
	}
	if len(paths)+len(mounts) == 0 {
		return host.DirectoryIdentityReport{}
	}
	ask := func(timeout time.Duration) host.DirectoryIdentityReport {
		call, cancel := bounded(ctx, timeout)
		defer cancel()
		return m.IdentifyDirectories(call, paths, mounts)
	}
	report := ask(l.o.HostTimeout)
	lacksMounts := len(mounts) > 0 && !report.HasAllMountTables
	// A deployment may have been replacing a directory, the connection has failed, or the host is slow.
	if lacksMounts || len(report.IdentityByPath) < len(paths) {
		again := ask(retryTimeoutFactor * l.o.HostTimeout)
		if len(again.IdentityByPath) > len(report.IdentityByPath) {
			report.IdentityByPath = again.IdentityByPath
		}
		if again.HasAllMountTables {
			report.StaleMounts, report.HasAllMountTables = again.StaleMounts, true
		}
	}
	return report
}

// backupsToCompareWith returns the backed-up copies with which package cluster may have to compare the files of d. It
// returns nil if no comparison is needed: d is the recorded directory, or is unrecorded and unused, or has already been
// backed up itself.
func backupsToCompareWith(s *state.State, h *state.Host, d state.LocalDirectory, isInUse bool) []*state.BackupData {
	var hasHome, isRecorded, differs bool
	isShare := d.Identity.Share != ""
	isHere := func(t state.PlannedTask) bool { return t.NodeID != "" && h.IsNode(t.NodeID) }
	for _, home := range s.Swarm.Homes {
		if home.ID != d.ID {
			continue
		}
		if len(home.Directories) == 0 {
			continue
		}
		hasHome = true
		if isShare && !home.IsShare() { // A network share has replaced a local directory.
			service := s.Swarm.Application(home.Service)
			hasTaskHere := service != nil && slices.ContainsFunc(service.Tasks, isHere)
			if isInUse || hasTaskHere {
				differs = true
			}
		}
		for _, recorded := range home.Directories {
			if recorded.Node != h.Name {
				continue
			}
			isRecorded = true
			if !recorded.Identity.Equal(d.Identity) {
				differs = true
			}
		}
	}
	isNewlyUsed := isInUse && !isRecorded && !isShare
	if !differs && !isNewlyUsed {
		return nil
	}
	copies := backupEntriesThatMayContain(s, d.ID)
	isBackupOfThisDirectory := func(c *state.BackupData) bool {
		isFromLocalDisk := c.Node == h.Name && !c.Shared
		if !isFromLocalDisk || c.IsSuspect() {
			return false
		}
		return !c.TakenAt.Before(d.Identity.BornAt.Add(-h.ClockSkew))
	}
	if !hasHome && slices.ContainsFunc(copies, isBackupOfThisDirectory) {
		return nil
	}
	return copies
}

// replacesRecordedVolume reports whether d is a volume that has replaced the one recorded for this host. Such a
// volume's files are examined even if no backup contains the volume.
func replacesRecordedVolume(s *state.State, h *state.Host, d state.LocalDirectory) bool {
	differs := func(recorded state.HomeDirectory) bool {
		isKnownHere := recorded.Node == h.Name && !recorded.Identity.IsZero()
		return isKnownHere && !recorded.Identity.Equal(d.Identity)
	}
	hasRecordedOther := func(home state.DataHome) bool {
		return home.ID == d.ID && slices.ContainsFunc(home.Directories, differs)
	}
	return strings.HasPrefix(d.ID, state.DataVolume+".") && slices.ContainsFunc(s.Swarm.Homes, hasRecordedOther)
}

// backupEntriesThatMayContain returns the entries of all backups that may contain the volume or directory with the
// given ID. That includes every declared source of the same kind, because a manifest does not record where a declared
// source lies, and the dumps of a service that has mounted it.
func backupEntriesThatMayContain(s *state.State, id string) (copies []*state.BackupData) {
	kind, name, _ := strings.Cut(id, ".")
	subject := state.UnescapeSourceNameWithoutNode(name)
	isMount := func(m state.DataMount) bool { return m.Kind() == kind && m.Source == subject }
	for _, r := range s.Repositories {
		for _, b := range r.Backups {
			for i := range b.Data {
				d := &b.Data[i]
				mayHaveFiles := d.Kind == kind && (!d.Found || state.IsPathWithin(subject, state.UnescapeSourceNameWithoutNode(d.Name)))
				isItsDump := d.Dump != nil && slices.ContainsFunc(d.Dump.Mounts, isMount)
				if !d.Missing && (mayHaveFiles || isItsDump) {
					copies = append(copies, d)
				}
			}
		}
	}
	return copies
}

// sampledFileNameHashes returns the set of hashed file names in the file samples of the backed-up copies.
func sampledFileNameHashes(copies []*state.BackupData) map[string]bool {
	names := map[string]bool{}
	add := func(measured *state.Lasting) {
		if measured != nil {
			for file := range measured.Sample.Files() {
				names[file.NameHash()] = true
			}
		}
	}
	for _, d := range copies {
		add(d.Lasting)
		for _, inner := range d.Owned {
			add(inner.Lasting)
		}
	}
	return names
}

// summarizeDirectoryFiles summarises the listed files of dir on the host for a comparison with the backed-up
// copies. bornAt is the directory's creation time. It returns nil if the host can't list or read the files.
func summarizeDirectoryFiles(
	ctx context.Context, m machine, dir string, listing host.FileListing, bornAt time.Time, copies []*state.BackupData,
) *state.DirectoryFiles {
	call, cancel := bounded(ctx, 2*listFilesTimeout+sizeMeasurementGracePeriod)
	defer cancel()
	files, isComplete := listing.Files, listing.IsComplete
	if !isComplete && len(files) < minFilesToUsePartialListing {
		return nil
	}
	summary := &state.DirectoryFiles{Count: int64(len(files)), IsPartial: !isComplete, IsBeforeBackups: len(copies) == 0}
	isSampled := sampledFileNameHashes(copies)
	var identifying []string
	for _, f := range files {
		summary.Bytes += f.Size
		entry := state.NewSampledFile(f.RelativePath, f.Size)
		if isSampled[entry.NameHash()] {
			summary.Sample = summary.Sample.With(entry)
		}
		if isSampled[entry.NameHash()] || len(isSampled) == 0 {
			summary.IsCopied = summary.IsCopied || f.Modified.Before(bornAt.Truncate(time.Second))
		}
		if database.MayHoldInstanceID(f.RelativePath, f.Size) {
			identifying = append(identifying, path.Join(dir, f.RelativePath))
		}
	}
	if len(identifying) == 0 || len(identifying) > maxDatabaseIdentityFilesPerDir { // The next backup reads all of them.
		return summary
	}
	contents := m.ReadFiles(call, identifying)
	if len(contents) < len(identifying) {
		return nil
	}
	var finder database.InstanceFinder
	for name, content := range contents {
		finder.AddFile(strings.TrimPrefix(name, dir+"/"), content)
	}
	summary.Instances = lists.Map(finder.Instances(), func(i database.DataDirectoryInstance) string { return i.Mark })
	return summary
}
