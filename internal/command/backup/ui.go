package backup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/ui"
)

// UIOptions are the options of ServeUI.
type UIOptions struct {
	Listen    string // an address on loopback, with a port
	NoBrowser bool
}

// ServeUI serves the page until an interrupt.
func (s *Commands) ServeUI(ctx context.Context, opts UIOptions) error {
	ctx, stop := terminal.Interruptible(ctx)
	defer stop()
	if !ui.IsLoopback(opts.Listen) {
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q is not a loopback address", opts.Listen),
			Detail: "The page gives access to every file in your backups.",
			Remedy: "use -listen=127.0.0.1:8642, and on the machine with the browser: ssh -L 8642:127.0.0.1:8642 THIS_MACHINE"}
	}
	store, err := s.newUIStore(ctx)
	if err != nil {
		return err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", opts.Listen)
	if err != nil {
		return diag.Diagnostic{Severity: diag.Error, Summary: "requeen can't listen on " + opts.Listen, Detail: err.Error() + ".", Remedy: "name a free port, such as -listen=127.0.0.1:8642"}
	}
	page, address := ui.NewServer(store), listener.Addr().String()
	_, port, _ := net.SplitHostPort(address)
	_, _ = fmt.Fprintf(s.Out, "http://%s%s\n", address, page.Path())
	_, _ = fmt.Fprintf(s.Err, "Anyone with this address can read your backups. Press Ctrl-C to stop.\n"+
		"To open it from another machine, first run: ssh -L %s:%s THIS_MACHINE\n", port, address)
	if !opts.NoBrowser {
		openBrowser(ctx, "http://"+address+page.Ticket())
	}
	server := &http.Server{Handler: page, ReadHeaderTimeout: time.Minute, BaseContext: func(net.Listener) context.Context { return ctx }}
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(listener) }()
	select {
	case err = <-ended:
	case <-ctx.Done():
	}
	stop()
	patience, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute) // a dump removes its container
	defer cancel()
	return errors.Join(err, server.Shutdown(patience))
}

// openBrowser opens an address where there is a desktop. It is printed in any case, so a failure is none.
func openBrowser(ctx context.Context, address string) {
	program := "open"
	if runtime.GOOS != "darwin" {
		if program = "xdg-open"; os.Getenv("DISPLAY")+os.Getenv("WAYLAND_DISPLAY") == "" {
			return
		}
	}
	go func() { _ = exec.CommandContext(context.WithoutCancel(ctx), program, address).Run() }()
}
