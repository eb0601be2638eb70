package pgbackup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
)

// ErrBackupAPIUnsupported reports that the low-level backup API can't be used for a server, so only pg_basebackup can copy it.
var ErrBackupAPIUnsupported = errors.New("the low-level backup API does not cover it")

// Server describes how the host reaches a running PostgreSQL server and its files.
type Server struct {
	DataDirectory string // DataDirectory is the path of the server's data directory on the host.
	ContainerRoot string // ContainerRoot is the host's path to the container's root directory.
	Client        PsqlSessionRunner
}

// Backup is a PostgreSQL base backup in progress. It is not safe for concurrent use.
type Backup struct {
	// ExcludePatterns lists the patterns of the files that the caller must not copy, relative to the data directory.
	ExcludePatterns []string
	// WALDir is the server's pg_wal directory, which may be on another volume.
	WALDir *os.Root

	session            *session
	dataPath           string // dataPath is the path of the data directory on the host.
	dataDir            *os.Root
	settings           settings
	controlFileContent []byte
	requiredWAL        walRange
}

type settings struct {
	Version     int  `json:"version"`
	IsSuperuser bool `json:"is_superuser"`
	IsStandby   bool `json:"is_standby"`
	Tablespaces int  `json:"tablespaces"`
	// The sizes of a WAL segment and of a WAL page are in bytes.
	SegmentSize uint64 `json:"segment_size"`
	PageSize    uint64 `json:"page_size"`
}

const selectSettingsSQL = `select current_setting('server_version_num')::int as version,
		current_setting('is_superuser')::bool as is_superuser, pg_is_in_recovery() as is_standby,
		(select count(*) from pg_tablespace where spcname not in ('pg_default', 'pg_global')) as tablespaces,
		pg_size_bytes(current_setting('wal_segment_size')) as segment_size,
		current_setting('wal_block_size')::int as page_size`

// startAndStopSQL returns the SQL function calls for this server version that start and stop a non-exclusive backup.
// The start requests an immediate checkpoint, and the stop does not wait for the server's archive_command.
func (s settings) startAndStopSQL() (start, stop string) {
	if s.Version < 150000 {
		return "pg_start_backup('requeen', true, false)", "pg_stop_backup(false, false)"
	}
	return "pg_backup_start('requeen', true)", "pg_backup_stop(false)"
}

// Start begins a base backup on the server. The caller must close the returned Backup.
func Start(server Server) (*Backup, error) {
	b := &Backup{session: connect(server.Client), dataPath: server.DataDirectory}
	if err := b.start(server); err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

func (b *Backup) start(server Server) (err error) {
	if err := b.openDirectories(server); err != nil {
		return err
	}
	if err := b.readAndCheckSettings(); err != nil {
		return err
	}
	start, _ := b.settings.startAndStopSQL()
	if _, err := querySingleRow[struct{}](b.session, "select * from "+start); err != nil {
		return err
	}
	if b.controlFileContent, err = readControlFileUntilValid(b.dataDir.FS()); err != nil {
		return err
	}
	b.ExcludePatterns, err = excludePatterns(b.dataDir.FS())
	return err
}

// openDirectories opens the server's data and WAL directories, whose paths the client prints as its first two lines.
func (b *Backup) openDirectories(server Server) error {
	dataPath, dataErr := b.session.readLine()
	walPath, walErr := b.session.readLine()
	if err := cmp.Or(dataErr, walErr); err != nil {
		return err
	}
	root, err := os.OpenRoot(server.ContainerRoot)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	if b.dataDir, err = root.OpenRoot(path.Join(".", dataPath)); err != nil {
		return err
	}
	if b.WALDir, err = root.OpenRoot(path.Join(".", walPath)); err != nil {
		return err
	}
	return b.checkPathIsServerDataDir()
}

// checkPathIsServerDataDir returns ErrBackupAPIUnsupported unless the host directory that the caller reads is the
// server's data directory.
func (b *Backup) checkPathIsServerDataDir() error {
	inContainer, containerErr := b.dataDir.Stat(".")
	onHost, hostErr := os.Stat(b.dataPath)
	if cmp.Or(containerErr, hostErr) != nil || !os.SameFile(inContainer, onHost) {
		return fmt.Errorf("%w: its data directory is not %s", ErrBackupAPIUnsupported, b.dataPath)
	}
	return nil
}

// readAndCheckSettings queries the server's settings, and returns ErrBackupAPIUnsupported if they rule out the
// low-level backup API.
func (b *Backup) readAndCheckSettings() (err error) {
	switch b.settings, err = querySingleRow[settings](b.session, selectSettingsSQL); {
	case err != nil:
		return err
	case b.settings.IsStandby:
		return fmt.Errorf("%w: it is a standby", ErrBackupAPIUnsupported)
	case !b.settings.IsSuperuser:
		return fmt.Errorf("%w: its container has no superuser's login", ErrBackupAPIUnsupported)
	case b.settings.Tablespaces > 0:
		return fmt.Errorf("%w: it has tablespaces", ErrBackupAPIUnsupported)
	}
	return nil
}

// ConsistencyFiles lists the files that must be added to a copy of the data directory to make the copy consistent.
type ConsistencyFiles struct {
	// ContentByPath holds the content of small files such as backup_label, keyed by their paths in the data directory.
	ContentByPath map[string][]byte
	// WALFileNames names the files in Backup.WALDir that must be copied into pg_wal. The server no longer writes to them.
	WALFileNames []string
	// FileTemplate and DirectoryTemplate supply the owner and mode for the added files and directories.
	FileTemplate, DirectoryTemplate fs.FileInfo
}

// Stop ends the backup, and returns the files that make the copy consistent. It fails if the connection to the server
// was lost at any time since Start.
func (b *Backup) Stop() (a ConsistencyFiles, _ error) {
	_, stop := b.settings.startAndStopSQL()
	stopped, err := querySingleRow[struct{ LSN, LabelFile string }](b.session, "select * from "+stop)
	if err != nil {
		return a, err
	}
	if err := cmp.Or(b.checkPathIsServerDataDir(), b.readAndCheckSettings()); err != nil { // A tablespace may have been added.
		return a, err
	}
	if b.requiredWAL, err = parseWALRange(stopped.LabelFile, stopped.LSN, b.settings); err != nil {
		return a, err
	}
	entries, err := fs.ReadDir(b.WALDir.FS(), ".")
	if err != nil {
		return a, err
	}
	a.WALFileNames = b.requiredWAL.segmentNames()
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), ".history") {
			a.WALFileNames = append(a.WALFileNames, entry.Name())
		}
	}
	a.ContentByPath = map[string][]byte{"backup_label": []byte(stopped.LabelFile), controlFile: b.controlFileContent}
	for _, name := range a.WALFileNames { // A restored server must not archive these files again.
		a.ContentByPath["pg_wal/archive_status/"+name+".done"] = nil
	}
	if a.FileTemplate, err = b.dataDir.Stat(controlFile); err != nil {
		return a, err
	}
	a.DirectoryTemplate, err = b.dataDir.Stat(path.Dir(controlFile))
	return a, err
}

// VerifyWAL checks that the server still has every page of the WAL that the backup needs. A finished segment keeps its
// content as long as it keeps its name, so success also proves that the WAL which the caller read after Stop is
// complete.
func (b *Backup) VerifyWAL() error {
	if b.requiredWAL == (walRange{}) {
		return errors.New("the backup was not stopped")
	}
	return b.requiredWAL.verify(b.WALDir.FS())
}

// Close ends the database session, which drops the replication slot and aborts the backup unless Stop has ended it.
func (b *Backup) Close() {
	b.session.close()
	for _, dir := range []*os.Root{b.dataDir, b.WALDir} {
		if dir != nil {
			_ = dir.Close()
		}
	}
}
