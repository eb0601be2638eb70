// Command requeen-host is the part of requeen that runs on hosts. requeen uploads it in place of itself, if it was
// linked with its digest. internal/packaging/host-programs.sh builds it, with the tag hostprogram, which leaves out
// swarmkit and the storage backends.
package main

import (
	"fmt"
	"io"
	"log"
	"os"

	"github.com/requeen/requeen/internal/world/hostprogram"
)

func main() {
	log.SetOutput(io.Discard) // libraries log the errors that they also return
	hostprogram.RunIfAsked()
	fmt.Fprintln(os.Stderr, "This program only works for requeen on its hosts. For the commands: requeen -help")
	os.Exit(1)
}
