package host

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/host/systemd"
)

// DataDrill is the data of an application that are to be unpacked on a host, and judged there.
type DataDrill struct {
	Backup, Source string // the backup's ID, and what is judged, for the command to know
	Bytes, Files   int64  // of the archive
	IsEstimated    bool   // the archive has only about so many bytes
	Command        []string
	Seconds        int // how long the command may run
}

// DataDrilled is what came of it.
type DataDrilled struct {
	Unpacked bool
	Ended    bool   // the command has, with Status
	Status   int    // 124 where its time was over, 127 where a program was not found
	Said     string // what the command wrote last
}

// DrillData unpacks an archive on the host apart from everything there, and runs the command in the
// directory. All of it is gone afterwards, however that ends. An error is the host's, or of reading the
// archive, and says nothing of the data; a host that has no room for them refuses with ErrNoRoom. What
// is left of the archive then is not read. The command runs only once the archive was read to io.EOF.
func (h *Host) DrillData(ctx context.Context, d DataDrill, archive io.Reader) (DataDrilled, error) {
	stdin, w := io.Pipe()
	sent := make(chan error, 1)
	runs, ended := context.WithCancel(ctx)
	defer ended()
	go func() {
		n, err := sendPieces(w, archive)
		if err == nil && !d.IsEstimated && n != d.Bytes {
			err = fmt.Errorf("the archive has %d bytes, and %d are on record", n, d.Bytes)
		}
		if err == nil {
			_, err = io.WriteString(w, "whole\n")
		}
		if err == nil { // this stays open: the host takes its end for ours
			err = attend(runs, w)
		} else {
			_ = w.CloseWithError(err)
		}
		sent <- err
	}()
	args := []string{systemd.CommandWord(scripts.DataDrillUnitScript), d.Backup, d.Source,
		strconv.FormatInt(d.Bytes, 10), strconv.FormatInt(d.Files, 10), strconv.Itoa(d.Seconds)}
	for _, word := range d.Command {
		args = append(args, systemd.CommandWord(word))
	}
	var out bytes.Buffer
	err := h.drillRefused(h.Run(ctx, ssh.Command{Script: scripts.StartDataDrill, Args: args, Stdin: stdin, Stdout: &out, Root: true}))
	ended()
	_ = stdin.CloseWithError(errUploadEnded)
	if unread := <-sent; unread != nil && !errors.Is(unread, errUploadEnded) {
		err = unread
	}
	return drilledData(out.String()), err
}

// drillPiece is how much of an archive is announced to the host at a time.
const drillPiece = 4 << 20

// sendPieces writes each piece of an archive after a line with its size, and then the size 0.
func sendPieces(w io.Writer, archive io.Reader) (total int64, _ error) {
	var piece bytes.Buffer
	for {
		n, err := io.CopyN(&piece, archive, drillPiece)
		if err != nil && err != io.EOF { //nolint:errorlint // only the bare one is the archive's end
			return total, err
		}
		if _, err := fmt.Fprintln(w, n); err != nil || n == 0 {
			return total, err
		}
		if _, err := piece.WriteTo(w); err != nil {
			return total, err
		}
		total += n
	}
}

// drilledData reads what the unit of a drill has printed.
func drilledData(out string) (d DataDrilled) {
	rest, unpacked := strings.CutPrefix(out, "unpacked\n")
	d.Unpacked = unpacked
	if rest, ended := strings.CutPrefix(rest, "ended "); ended {
		status, said, _ := strings.Cut(rest, "\n")
		code, err := strconv.Atoi(status)
		d.Ended, d.Status, d.Said = err == nil, code, strings.TrimSpace(said)
	}
	return d
}
