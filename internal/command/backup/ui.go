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
	ListenAddress string // a loopback address with a port
	NoBrowser     bool
}

// ServeUI serves the web interface for browsing backups until the command is interrupted.
func (s *Commands) ServeUI(ctx context.Context, opts UIOptions) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	if !ui.IsLoopback(opts.ListenAddress) {
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q is not a loopback address", opts.ListenAddress),
			Detail: "The page gives access to every file in your backups.",
			Remedy: "use -listen=127.0.0.1:8642, and on the machine with the browser: " +
				"ssh -L 8642:127.0.0.1:8642 THIS_MACHINE"}
	}
	store, err := s.newUIStore(ctx)
	if err != nil {
		return err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", opts.ListenAddress)
	if err != nil {
		return diag.Diagnostic{Severity: diag.Error, Summary: "requeen can't listen on " + opts.ListenAddress,
			Detail: err.Error() + ".", Remedy: "name a free port, such as -listen=127.0.0.1:8642"}
	}
	page := ui.NewServer(store)
	address := listener.Addr().String()
	_, port, _ := net.SplitHostPort(address)
	_, _ = fmt.Fprintf(s.Out, "http://%s%s\n", address, page.SecretPath())
	_, _ = fmt.Fprintf(s.Err, "Anyone with this address can read your backups. Press Ctrl-C to stop.\n"+
		"To open it from another machine, first run: ssh -L %s:%s THIS_MACHINE\n", port, address)
	if !opts.NoBrowser {
		openBrowser(ctx, "http://"+address+page.SingleUsePath())
	}
	server := &http.Server{Handler: page, ReadHeaderTimeout: time.Minute,
		BaseContext: func(net.Listener) context.Context { return ctx }}
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(listener) }()
	select {
	case err = <-ended:
	case <-ctx.Done():
	}
	stop()
	// A running dump needs time to remove its container.
	shutdownCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	return errors.Join(err, server.Shutdown(shutdownCtx))
}

// openBrowser opens an address in the browser if there is a desktop. Failures are ignored, because the caller also
// prints the address.
func openBrowser(ctx context.Context, address string) {
	program := "open"
	if runtime.GOOS != "darwin" {
		program = "xdg-open"
		if os.Getenv("DISPLAY")+os.Getenv("WAYLAND_DISPLAY") == "" {
			return
		}
	}
	go func() { _ = exec.CommandContext(context.WithoutCancel(ctx), program, address).Run() }()
}
