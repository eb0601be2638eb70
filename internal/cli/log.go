package cli

import (
	"fmt"
	"os"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/runlog"
)

// logs begins the log that RQ_LOG asks for. It ends with the program.
func (a *app) logs() error {
	name := os.Getenv("RQ_LOG")
	switch strings.ToLower(name) {
	case "", "0", "false", "off":
		return nil
	case "-", "1", "true", "on", "trace", "debug", "info", "warn", "error": // levels, as other programs take them
		runlog.To(a.err, func(error) {})
		return nil
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return diag.Diagnostic{Severity: diag.Error, Summary: "The log file of RQ_LOG can't be opened",
			Detail: err.Error() + ".", Remedy: "name a file that can be written, or set RQ_LOG=- to see the log on the terminal"}
	}
	runlog.To(f, func(err error) {
		fmt.Fprintf(a.err, "The log of RQ_LOG ends here: %v. The command itself goes on.\n", err)
	})
	return nil
}
