package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"strconv"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/host/systemd"
)

// drillSocket is where a drill's engine listens.
const drillSocket = "/run/requeen-drill/engine.sock"

// Drill is an engine that runs on a host apart from its own one: it has no link to any network, no image,
// and what it writes is in memory that only it sees. It ends with Close, and with the connection.
type Drill struct {
	h     *Host
	hold  io.Closer // as long as this is open the engine runs
	stop  context.CancelFunc
	ended chan struct{}
	err   error // once it has ended
}

// BeginDrill starts such an engine on a prepared swarm directory: a tar archive of size bytes whose names
// begin with "swarm/". service is the host's own engine's unit, whose program it is. A host
// that has no Docker, too little memory or another drill refuses with ErrIncomplete.
func (h *Host) BeginDrill(ctx context.Context, service string, size int64, archive io.Reader) (*Drill, error) {
	if err := checkUnits(service, ""); err != nil {
		return nil, err
	}
	life, stop := context.WithCancel(ctx)
	held, hold := io.Pipe()
	go func() { _ = attend(life, hold) }()
	d := &Drill{h: h, hold: hold, stop: stop, ended: make(chan struct{})}
	up := newWord("up")
	go func() {
		defer close(d.ended)
		d.err = h.drillRefused(h.Run(life, ssh.Command{
			Script: scripts.StartDrill, Args: []string{service, strconv.FormatInt(size, 10), systemd.CommandWord(scripts.DrillUnitScript)},
			Stdin: io.MultiReader(archive, held), Stdout: up, Root: true,
		}))
		_ = held.Close()
	}()
	select {
	case <-up.heard:
		return d, nil
	case <-d.ended:
		return nil, cmp.Or(d.Close(), ErrDrillEnded)
	}
}

// noBus matches what systemd-run says where it can't hand its pipes to a unit, which it does over the system bus.
var noBus = regexp.MustCompile(`(?m)^Failed to (connect to .*bus|create bus connection|start transient service unit: (Connection reset by peer|Transport endpoint is not connected))`)

// drillRefused is refused for the script that starts a drill's unit.
func (h *Host) drillRefused(err error) error {
	var exit *ssh.ExitError
	if !errors.As(err, &exit) || !noBus.MatchString(exit.Stderr) {
		return h.refused(err)
	}
	return h.Fail(ErrIncomplete, diag.HostIncomplete,
		"a drill needs the system bus, but the bus is not running, "+
			"or SELinux blocks pipes through it ("+words.LastLine(exit.Stderr)+")",
		"Install and start dbus on that host, or choose another node. To see whether SELinux refused: "+
			"ausearch -m avc -ts recent")
}

// attendEvery is how often a drill's host hears that somebody waits for it. Replaced in tests.
var attendEvery = 5 * time.Second

// attend tells the unit of a drill that somebody still waits for it, until ctx ends or nobody reads that.
func attend(ctx context.Context, unit io.Writer) error {
	again := time.NewTicker(attendEvery)
	defer again.Stop()
	for {
		if _, err := io.WriteString(unit, "waiting\n"); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-again.C:
		}
	}
}

// ErrDrillEnded tells that a drill's engine has given up by itself, not that somebody ended it.
var ErrDrillEnded = errors.New("the second engine has ended")

// statusGaveUp ends the unit of a drill whose engine gave up.
const statusGaveUp = 116

// Dial connects to the drill's engine. It does not count against the host's limit, because the idle connections to the
// host's own engine may have used that up, and give way only to their own pool.
func (d *Drill) Dial(ctx context.Context) (net.Conn, error) {
	return d.h.DialSocket(ssh.Lasting(ctx), drillSocket)
}

// Close ends the engine, and waits until nothing of it is left. Its error tells why the engine ended
// by itself.
func (d *Drill) Close() error {
	defer d.stop()
	_ = d.hold.Close()
	<-d.ended
	var exit *ssh.ExitError
	switch {
	case !errors.As(d.err, &exit):
		return d.err
	case exit.Status == statusGaveUp:
		return fmt.Errorf("%w: %s", ErrDrillEnded, guardText(exit.Stderr))
	}
	return fmt.Errorf("%s: the drill was cut: %s", d.h.Target().Name, cmp.Or(guardText(exit.Stderr), "its unit, requeen-drill.service, was stopped"))
}
