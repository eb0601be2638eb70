package simcluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/testing/simulator/simcluster/internal/simrestic"
	"github.com/requeen/requeen/internal/world/host"
)

// WithRestic returns a context in which requeen's own machine runs the simulated restic.
func WithRestic(ctx context.Context) context.Context {
	return restic.WithInProcessProgram(ctx, simrestic.Run)
}

// EnableRestic lets all hosts run the helper and restic. Until then requeen falls back to full archives.
func (c *Cluster) EnableRestic() {
	defer c.lock()()
	c.runsRestic = true
}

func (l *login) EnsureHelper(ctx context.Context) (string, error) {
	return "/var/lib/requeen/helper", l.ping(ctx, "EnsureHelper")
}

func (*login) EnsureRestic(context.Context) (string, error) { return "/usr/bin/restic", nil }

func (l *login) helperError() error {
	return &host.HelperError{Node: l.target.Name, Helper: "requeen", Err: errors.ErrUnsupported}
}

func (l *login) runsRestic() bool {
	l.process.cluster.mu.Lock()
	defer l.process.cluster.mu.Unlock()
	return l.process.cluster.runsRestic
}

func (l *login) EnsureResticPassword(ctx context.Context, _, name, fresh string) (string, error) {
	if !l.runsRestic() {
		return "", l.helperError()
	}
	return ask(ctx, l, "ResticPassword", func(m *machine) string {
		if m.resticPasswords[name] == "" && fresh != "" {
			m.resticPasswords[name] = fresh
		}
		return m.resticPasswords[name]
	})
}

func (l *login) ResticPasswords(ctx context.Context, prefix string) ([]string, error) {
	if !l.runsRestic() {
		return nil, nil
	}
	return ask(ctx, l, "ResticPasswords", func(m *machine) []string {
		names := lists.Filter(slices.Sorted(maps.Keys(m.resticPasswords)), func(name string) bool { return strings.HasPrefix(name, prefix) })
		return lists.Map(names, func(name string) string { return m.resticPasswords[name] })
	})
}

func openRestic(ctx context.Context, link host.ResticConnection) (*simrestic.Repository, error) {
	return simrestic.Open(ctx, restic.Served{Password: link.PasswordAndStorageSettings, Handler: link.Conn.(restic.InProcessConn).Handler})
}

// backUp runs restic backup. describe returns what the pack of a top-level entry holds, for Objects.
func (l *login) backUp(ctx context.Context, link host.ResticConnection, entries map[string]simrestic.File, describe func(string) string) error {
	repository, err := openRestic(ctx, link)
	if err != nil {
		return err
	}
	packs, err := repository.Backup(entries)
	if err != nil {
		return err
	}
	return l.do(ctx, "ResticBackup", func(m *machine) error {
		for name, id := range packs {
			m.cluster.storage.packContents[id] = describe(name)
		}
		return nil
	})
}

func (l *login) RunResticBackup(ctx context.Context, _ host.ResticBackupRequest, link host.ResticConnection) (bool, error) {
	entries, err := ask(ctx, l, "ResticRead", func(*machine) map[string]simrestic.File { return l.laidOut })
	if err != nil {
		return false, err
	}
	return false, l.backUp(ctx, link, entries, func(folder string) string { return folder })
}

var orderedSource = regexp.MustCompile(`"kind":"(\w+)","name":"([^"]+)"`)

func (l *login) BackUpStream(ctx context.Context, s host.ResticStreamRequest, link host.ResticConnection) error {
	content, outcome := l.runStreamHelper(ctx, s.HelperRequest)
	s.ConsumeOutputLine(outcome)
	s.ConsumeOutputLine(fmt.Sprintf(`{"message_type": "summary", "total_bytes_processed": %d}`, len(content)))
	source := orderedSource.FindSubmatch(s.HelperRequest)
	entries := map[string]simrestic.File{s.FileNameInSnapshot: {Content: content, Modified: time.Now()}}
	return l.backUp(ctx, link, entries, func(string) string { return fmt.Sprintf("%s-%s", source[1], source[2]) })
}

// restoreSnapshot runs restic restore, and returns the only directory in the snapshot's folder.
func restoreSnapshot(ctx context.Context, s *host.ResticSnapshot) (dir *inode, err error) {
	err = s.WithConnection(ctx, func(ctx context.Context, link host.ResticConnection) error {
		var archive bytes.Buffer
		repository, err := openRestic(ctx, link)
		if err == nil {
			err = repository.Dump(&archive, s.ID, s.TopLevelDataFolder)
		}
		if err != nil {
			return fmt.Errorf("%w: %w", host.ErrUnpack, err)
		}
		for _, entry := range mustGet(unpack(&archive)).find(s.TopLevelDataFolder).entries {
			dir = entry
		}
		return nil
	})
	return dir, err
}

// The helper neither restores several sources at once, nor copies data ahead of a move's cut-over.

func (l *login) BeginRestoreBatch(context.Context, []host.RestoreWithArchive) (host.EmptyTargetRestoreBatch, error) {
	return host.EmptyTargetRestoreBatch{}, l.helperError()
}

func (*login) ListMoveCopyKeys(context.Context, string) ([]string, error)         { return nil, nil }
func (*login) RemoveMoveCopiesExcept(context.Context, host.Guard, []string) error { return nil }
func (*login) UpdateMoveCopies(context.Context, host.Guard, []*host.MoveCopyUpdate, bool, func(int64, int64)) error {
	return nil
}
