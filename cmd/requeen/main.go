// Command requeen backs up a Docker Swarm, brings it back, and keeps its shape, from reviewed plans.
package main

import "github.com/requeen/requeen/internal/cli"

// version is set by the linker for a release: -X main.version=0.1.0.
var version string

func main() { cli.Main(version) }
