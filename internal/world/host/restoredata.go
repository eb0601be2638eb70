package host

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// DataRestore is one restore of an application's data on one host. It can be
// repeated, and cut anywhere and repeated, and ends the same. Refusals are of the
// types of a Surgery.
type DataRestore struct {
	ID      string // of the restore, unique for the place and part of file names
	Cluster string // the cluster block's label
	Token   uint64 // the run token

	MachineID string
	// Place is the directory whose content is restored: a volume's mountpoint as the
	// engine tells it, or the declared one.
	Place string
	// File reports that Place is a single file, and the archive's only entry.
	File bool
	// Mounted is set for a volume that is mounted on Place only while a container uses it.
	Mounted MountedVolume
	// Apart are the directories in Place of which the archive holds nothing. What is mounted there stays.
	Apart []string
	// Exclude are the patterns of the files in Place that the backup left out. Those files stay.
	Exclude []string
	// Fill leaves a place that holds anything as it is.
	Fill bool
	// Backup and SHA256 say what is restored: the backup's ID, and the digest of the
	// stored object.
	Backup, SHA256 string
	// Bytes and Files are what has to be free, on top of what is there.
	Bytes, Files int64
	// Unused is asked once all is unpacked, right before anything in the place is moved,
	// while the host's lock is held: its error says who uses the place, and ends the
	// restore with nothing moved. The next try goes on from there.
	Unused func(context.Context) error
	// Snapshot is set where the host's restic restores the data, and no archive is opened. One without WithConnection is only compared.
	Snapshot *ResticSnapshot
	// OnlyStage ends the restore once the data lie beside the place, which may be in use. Unused is not asked.
	OnlyStage bool
	// Prepare, which may be nil, changes the unpacked data before they count as unpacked. Its error discards them.
	Prepare func(context.Context, StagedData) error
	// IsIncomplete reports that the data lack files of the backup. A later attempt compares them with its own.
	IsIncomplete bool

	helper, leftOut string // set by withExcludedFilesPreserved; the helper also by unpackData

	// LatestToken, which may be nil, returns the run's token where that may have risen above Token.
	LatestToken func() uint64
}

// Guard returns the restore's guard, with the run's latest token.
func (r DataRestore) Guard() Guard {
	if r.LatestToken != nil {
		r.Token = max(r.Token, r.LatestToken())
	}
	return Guard{Cluster: r.Cluster, Token: r.Token, MachineID: r.MachineID}
}

// MountedVolume is a volume that a container holds mounted.
type MountedVolume struct {
	Name string
	// Witness is as in a DataSource. It is empty where the volume no longer exists.
	Witness string
}

// DataRestored tells what came of a restore.
type DataRestored struct {
	// Before tells that an earlier try has done it.
	Before bool
	// Kept tells that the place holds something, and was left as it is.
	Kept bool
	// Asides are the directories that hold what was in the place, none where it was
	// empty or not there.
	Asides []string
}

func (r DataRestore) validate() error {
	err := errors.Join(checkName("restore ID", r.ID), checkName("cluster", r.Cluster), checkName("backup ID", r.Backup), checkToken(r.Token))
	switch {
	case err != nil:
		return err
	case likeUnpacked(r.ID):
		return fmt.Errorf("host: restore ID %q looks like the name of an unpacked directory", r.ID)
	case r.MachineID == "" || strings.ContainsAny(r.MachineID+r.SHA256, "\n\r\x00"):
		return errors.New("host: a restore without a machine ID can't be guarded")
	case r.Unused == nil:
		return errors.New("host: the check whether the target is in use is missing")
	case !path.IsAbs(r.Place) || path.Clean(r.Place) != r.Place || path.Dir(r.Place) == r.Place || strings.ContainsAny(r.Place, "\n\r\x00"):
		return fmt.Errorf("host: %q is not a valid data location", r.Place)
	}
	return nil
}

// likeUnpacked tells whether an ID may be the name of what another restore of the place
// unpacks. That one's ID has two dots: the restore, the kind, and the label, which may
// itself be "new".
func likeUnpacked(id string) bool {
	other, is := strings.CutSuffix(id, ".new")
	return is && strings.Count(other, ".") != 1 || strings.Contains(id, ".part.")
}

// meta is what the host keeps of a restore, beside the user's data and never in them. It
// puts where the place really is between the two.
func (r DataRestore) meta() (before, after string) {
	return "id=" + r.ID + "\ncluster=" + r.Cluster + "\nmachine_id=" + r.MachineID, "backup=" + r.Backup + "\nobject_sha256=" + r.SHA256
}

// RestoreData unpacks a tar archive of the place's content beside the place, as root
// with owners, modes, links, extended attributes and holes, syncs it, sets aside what
// is in the place and puts it there (safety rules 17, 18, 20). open is called once the
// host is found ready, and not at all where an earlier try has unpacked all of it. The
// archive counts as whole when it was read to io.EOF: a reader whose digest does not
// hold gives another error.
func (h *Host) RestoreData(ctx context.Context, r DataRestore, open func(context.Context) (io.ReadCloser, error)) (DataRestored, error) {
	if err := r.validate(); err != nil {
		return DataRestored{}, err
	}
	r, err := h.withExcludedFilesPreserved(ctx, r)
	if err != nil {
		return DataRestored{}, err
	}
	attempt := newAttempt()
	fill, compares := boolDigit(r.Fill), h.prepareFileByFileRestore(ctx, r)
	before, after := r.meta()
	said, asides, err := h.dataCommand(ctx, r, nil, "begin", attempt, fill, strconv.FormatInt(r.Bytes, 10), strconv.FormatInt(r.Files, 10), before, after, boolDigit(compares), boolDigit(r.IsIncomplete))
	if err != nil {
		return DataRestored{}, err
	}
	switch said {
	case "restored":
		return DataRestored{Before: true, Asides: asides}, nil
	case "kept":
		return DataRestored{Kept: true}, nil
	case "unpacked":
		attempt = ""
	case "fetched":
	case "compare":
		err = h.stageSnapshotFileByFile(ctx, r, attempt)
	default:
		err = h.fillStagingDirectory(ctx, r, attempt, open)
	}
	isUseless := err != nil && (!compares || errors.Is(err, ErrNoRoom))
	if err == nil && attempt != "" && r.Prepare != nil {
		err = h.prepareStagedData(ctx, r, attempt)
		isUseless = err != nil
	}
	if isUseless {
		h.dropStagedData(ctx, r, attempt)
	}
	switch {
	case err != nil:
		return DataRestored{}, err
	case r.OnlyStage:
		_, _, err = h.dataCommand(ctx, r, nil, "lay", attempt)
		return DataRestored{}, err
	}
	said, asides, err = h.finishData(ctx, r, attempt, fill)
	return DataRestored{Kept: said == "kept", Asides: asides}, err
}

// dropStagedData removes what an attempt has unpacked. An interrupted run leaves that to the next attempt, unless the
// data were still to be prepared: they may hold rows that a script was to mask.
func (h *Host) dropStagedData(ctx context.Context, r DataRestore, attempt string) {
	const timeoutAfterInterrupt = 30 * time.Second
	if ctx.Err() != nil {
		if r.Prepare == nil {
			return
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), timeoutAfterInterrupt)
		defer cancel()
	}
	_, _, _ = h.dataCommand(ctx, r, nil, "drop", attempt)
}

func newAttempt() string {
	random := make([]byte, 8)
	_, _ = rand.Read(random)
	return hex.EncodeToString(random)
}

// finishData puts what is unpacked into the place, once it is said to be unused.
func (h *Host) finishData(ctx context.Context, r DataRestore, attempt, fill string) (state string, asides []string, _ error) {
	out, err := h.runOnceUnused(ctx, h.restoreCommand(r, "finish", attempt, fill), r.Unused)
	if err != nil {
		return "", nil, err
	}
	state, asides = parseRestored(out)
	return state, asides, nil
}

// runOnceUnused runs a command that may ask whether its places are unused, and answers with the result of unused. It returns
// the command's output, also after an error.
func (h *Host) runOnceUnused(ctx context.Context, c ssh.Command, unused func(context.Context) error) (_ string, err error) {
	inside, lost := context.WithCancel(ctx)
	defer lost()
	answer, answers := io.Pipe()
	defer answers.Close()
	var out bytes.Buffer
	asked := newWord("requeen-unused")
	c.Stdin, c.Stdout = answer, io.MultiWriter(&out, asked)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err = h.refused(h.Run(ctx, c))
		lost()
		_ = answer.Close() // nobody reads it any more
	}()
	select {
	case <-ended: // nothing was to be moved
		return out.String(), err
	case <-asked.heard:
	}
	used := unused(inside)
	over := inside.Err() != nil // the command is, which says why
	if used == nil {
		_, _ = io.WriteString(answers, "unused\n")
	}
	_ = answers.Close()
	<-ended
	if used != nil && !over {
		return "", used
	}
	return out.String(), err
}

// CompressedArchive is an archive that may be stored in zstd's frames.
type CompressedArchive interface {
	// StayCompressed makes Read return those frames, and returns their size. It refuses with 0.
	StayCompressed() int64
}

// sendsCompressed leaves a large archive to the host's zstd if it can, so that fewer bytes pass through ssh.
func (h *Host) sendsCompressed(ctx context.Context, r DataRestore, archive io.Reader) bool {
	const large = 128 << 20
	compressed, can := archive.(CompressedArchive)
	if !can || r.Bytes < large {
		return false
	}
	hasZstd := h.Run(ctx, ssh.Command{Script: "command -v zstd", Root: true}) == nil
	return hasZstd && compressed.StayCompressed() > 0
}

// unpackData sends the archive. Only when all of it was read may it be taken for whole.
func (h *Host) unpackData(ctx context.Context, r DataRestore, attempt string, open func(context.Context) (io.ReadCloser, error)) error {
	if r.Snapshot != nil && r.Snapshot.WithConnection != nil {
		return h.unpackSnapshotNextToTarget(ctx, r, attempt, r.Snapshot.TopLevelDataFolder, "")
	}
	archive, err := open(ctx)
	if err != nil {
		return err
	}
	act := "unpack"
	if h.sendsCompressed(ctx, r, archive) {
		act, r.helper = "unpack-zstd", h.presentHelper(ctx)
	}
	pipe, w := io.Pipe()
	sent := make(chan error, 1)
	go func() {
		pieces := bufio.NewWriterSize(w, ssh.BulkCopyBufferBytes)
		_, err := io.Copy(pieces, archive)
		if err == nil {
			err = pieces.Flush()
		}
		_ = w.CloseWithError(err)
		sent <- err
	}()
	_, _, unpacked := h.dataCommand(ctx, r, pipe, act, attempt)
	if unpacked == nil { // tar stops reading at the archive's end, the digest is beyond it
		_, _ = io.Copy(io.Discard, pipe)
	}
	_ = pipe.CloseWithError(errUploadEnded)
	var why error
	select {
	case why = <-sent:
	case <-ctx.Done():
		why = context.Cause(ctx)
	}
	closed := archive.Close()
	switch {
	case why != nil && !errors.Is(why, errUploadEnded):
		return fmt.Errorf("%s: the data can't be sent: %w", h.Target().Name, why)
	case unpacked != nil:
		return unpacked
	}
	return errors.Join(why, closed)
}

// parseDataAsides reads the lines of list_data_asides, sorted by path.
func parseDataAsides(lines []string) []state.SetAside {
	var list []state.SetAside
	for _, line := range lines {
		f := strings.Fields(line)
		if len(f) < 6 {
			continue
		}
		dir, err := base64.StdEncoding.DecodeString(f[4])
		place, err2 := base64.StdEncoding.DecodeString(f[5])
		if err != nil || err2 != nil {
			continue
		}
		list = append(list, state.SetAside{Path: string(dir), DataOf: string(place), ChangedAt: unixTime(f[0]),
			Unfinished: f[1] != "1", Restore: f[2], Cluster: strings.TrimPrefix(f[3], "-"), IsLeftBehind: slices.Contains(f[6:], "left")})
	}
	slices.SortFunc(list, func(a, b state.SetAside) int { return strings.Compare(a.Path, b.Path) })
	return list
}

// RestoredVolume returns the name of the volume that was held mounted for a restore, "" where the host
// knows no such restore, or its place is always there.
func (h *Host) RestoredVolume(ctx context.Context, restore string) (string, error) {
	if err := checkName("restore ID", restore); err != nil {
		return "", err
	}
	out, err := h.Output(ctx, ssh.Command{Script: scripts.GuardPrelude + `printf '\nvolume=%s\n' "$([ -f "$1/meta" ] && meta "$1" volume)"`,
		Args: []string{h.pool.stateDir() + "/restores/" + restore}, Root: true})
	return strings.TrimPrefix(words.LastLine(out), "volume="), err
}

// RemoveMountedAside is RemoveDataAside for what may lie in the volume that RestoredVolume names.
func (h *Host) RemoveMountedAside(ctx context.Context, g Guard, restore, dir string, in MountedVolume) error {
	cluster, token, machineID := g.Cluster, g.Token, g.MachineID
	err := errors.Join(checkName("cluster", cluster), checkToken(token), checkName("restore ID", restore))
	if err != nil {
		return err
	}
	if !path.IsAbs(dir) || path.Clean(dir) != dir || !strings.Contains(path.Base(dir), ".requeen-"+restore) {
		return fmt.Errorf("host: %q is not a directory that a restore set aside", dir)
	}
	return h.refused(h.Run(ctx, ssh.Command{
		Script: scripts.RemoveSetAsideData,
		Args:   []string{h.pool.stateDir(), cluster, strconv.FormatUint(token, 10), machineID, restore, dir, in.Witness},
		Root:   true,
	}))
}

// worthALogin is the size from which an archive counts as bulk.
const worthALogin = 8 << 20

func (h *Host) dataCommand(ctx context.Context, r DataRestore, stdin io.Reader, act string, more ...string) (state string, asides []string, err error) {
	var out bytes.Buffer
	c := h.restoreCommand(r, act, more...)
	c.Stdin, c.Stdout = stdin, &out
	c.IsBulk = strings.HasPrefix(act, "unpack") && r.Bytes >= worthALogin
	if err := h.Run(ctx, c); err != nil {
		return "", nil, h.refused(err)
	}
	state, asides = parseRestored(out.String())
	return state, asides, nil
}

// restoreCommand returns one of the commands of restore_data.sh.
func (h *Host) restoreCommand(r DataRestore, act string, more ...string) ssh.Command {
	args := []string{boolDigit(r.File), r.Mounted.Name, r.Mounted.Witness, strings.Join(r.Apart, "\n"), r.helper, r.leftOut, h.pool.stateDir(), r.ID, r.Cluster, strconv.FormatUint(r.Guard().Token, 10), r.MachineID, r.Place, act}
	return ssh.Command{Script: scripts.RunDataRestoreStage, Args: append(args, more...), Root: true}
}

// parseRestored reads how a restore stands, and what it has set aside.
func parseRestored(text string) (state string, asides []string) {
	for line := range strings.SplitSeq(text, "\n") { // a login shell's rc files may print before
		key, value, _ := strings.Cut(line, "=")
		switch key {
		case "state":
			state = value
		case "aside":
			if b, err := base64.StdEncoding.DecodeString(value); err == nil {
				asides = append(asides, string(b))
			}
		}
	}
	return state, asides
}
