package schema

import (
	"fmt"
	"regexp"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
)

// Maintenance holds the settings for rolling reboots and Docker upgrades. Its zero value permits reboots.
type Maintenance struct {
	EngineVersion string        // the Docker version that all nodes should run; "" accepts any
	Prepare       string        `json:",omitempty"` // the shell command that runs on every node before the first installation; may be ""
	Install       string        // the shell command that installs EngineVersion; "" if requeen must not install it
	Verify        []string      // the shell commands that must succeed after each node
	Timeout       time.Duration // the limit for one installation or reboot; 0 means DefaultMaintenanceTimeout

	Range diag.Range
}

// DefaultMaintenanceTimeout is how long one installation or reboot may take unless the configuration sets a limit.
const DefaultMaintenanceTimeout = 15 * time.Minute

var maintenanceSpec = &blockSpec{
	name: "maintenance", count: "at most one",
	doc: "How requeen [reboots the nodes and upgrades Docker](../how-to/maintenance.md), one node at a time. " +
		"`apply -reboot` also works without this block.",
	misuse: []string{"install without engine_version", "prepare without install"},
	attrs: []attrSpec{
		{name: "engine_version", typ: "string", def: asItIs,
			doc: "The Docker version that every node should run, such as `28.5.2`. " +
				"A package's suffix, as in `28.5.2+dfsg3`, is ignored on the nodes.",
			effect: "With `install`, the plan upgrades the nodes that differ. Without it, a difference is only drift. " +
				"Scheduled runs, recoveries and restores never upgrade.",
			misuse: []string{"anything but three numbers with dots between them"}},
		{name: "prepare", typ: "string", def: "none",
			doc: "A shell command that runs on every node that is to be upgraded, before the first one is drained. " +
				"It runs like `install`, and is meant to download the packages. It must not restart Docker, and must be " +
				"safe to repeat. If it fails, no node is drained.",
			misuse: []string{"an empty command, or one of several lines"}},
		{name: "install", typ: "string", def: "none",
			doc: "The shell command that installs that version on a node. It runs there as root, without a terminal, " +
				"and continues if the SSH connection is lost. Its environment has `REQUEEN_ENGINE_VERSION`. " +
				"requeen restarts Docker afterwards, unless the command has done so.",
			misuse: []string{"an empty command, or one of several lines"}},
		{name: "verify", typ: "list of strings", def: "none",
			doc: "Shell commands that must succeed after each node, once its services run again. They run in the " +
				"configuration's directory where requeen runs, and have five minutes each. Their environment has " +
				"`RQ_CLUSTER`, `RQ_NODE` and `RQ_NODE_ADDRESS`. If one fails, no further node is touched.",
			misuse: []string{"an empty command, or one of several lines"}},
		{name: "timeout", typ: "duration", def: `"15m"`,
			doc:    "How long requeen waits for one preparation, installation or reboot: " + durationForm + ".",
			misuse: []string{"less than ten seconds"}},
	},
}

var engineVersionPattern = regexp.MustCompile(`^\d{1,4}\.\d{1,4}\.\d{1,4}$`)

func (l *loader) readMaintenance(cluster *content) Maintenance {
	blocks := cluster.blocks["maintenance"]
	if len(blocks) == 0 {
		return Maintenance{}
	}
	c := l.read(maintenanceSpec, blocks[0])
	version, install := l.str(c, "engine_version", scope{}), l.str(c, "install", scope{})
	if version.ok && !engineVersionPattern.MatchString(version.val) {
		l.err(version.at, "Not a Docker version", fmt.Sprintf("%q is not three numbers with dots between them.", version.val),
			`Write the version as docker version shows it, without a package's suffix, such as "28.5.2".`)
	}
	if install.ok && l.checkCommand(install.val, install.at) && !version.present && !c.meant["engine_version"] {
		l.err(install.at, "No version to install", "install runs only on nodes that differ from engine_version.",
			"Add engine_version, or remove install.")
	}
	prepare := l.str(c, "prepare", scope{})
	if prepare.ok && l.checkCommand(prepare.val, prepare.at) && !install.present && !c.meant["install"] {
		l.err(prepare.at, "No installation to prepare", "prepare runs only on nodes on which install is to run.",
			"Add install, or remove prepare.")
	}
	verify := l.strs(c, "verify", scope{})
	for i, command := range verify.val {
		l.checkCommand(command, itemRange(c.attrs["verify"].Expr, i, len(verify.val)))
	}
	return Maintenance{
		EngineVersion: version.val,
		Prepare:       prepare.val,
		Install:       install.val,
		Verify:        verify.val,
		Timeout:       l.atLeast(c, "timeout", 10*time.Second, "no host reboots that fast"),
		Range:         toRange(c.def),
	}
}

func (*sourceWriter) maintenance(m *Maintenance) *sourceWriter {
	in := &sourceWriter{}
	in.text("engine_version", m.EngineVersion)
	in.text("prepare", m.Prepare)
	in.text("install", m.Install)
	in.texts("verify", m.Verify)
	in.duration("timeout", m.Timeout)
	return in
}
