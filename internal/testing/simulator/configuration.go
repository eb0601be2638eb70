package simulator

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

const (
	clusterName = "sim"
	backupName  = "state"
)

func (r *Run) configurationFile() string { return filepath.Join(r.dir, "cluster.rq.hcl") }

func (r *Run) configuration() string {
	text, err := os.ReadFile(r.configurationFile())
	r.must(err)
	return string(text)
}

func (r *Run) writeConfiguration(text string) {
	r.must(os.WriteFile(r.configurationFile(), []byte(text), 0o600))
}

// canConfigure requires a database for the configurations that are about one. The lab's databases are not prepared for them.
func canConfigure(r *Run, a arguments) bool {
	_, isSimulated := r.backend.(WALWriter)
	hasDatabase := slices.ContainsFunc(r.services, func(s *service) bool { return s.kind == kindDatabase })
	return !slices.Contains([]string{"point-in-time", "dumps", "only-dumps"}, a.words[0]) || isSimulated && hasDatabase
}

// ResticRunner is a Backend whose hosts run restic only once they are told to.
type ResticRunner interface{ EnableRestic() }

func (r *Run) enableRestic(arguments) {
	if runner, isRunner := r.backend.(ResticRunner); isRunner {
		runner.EnableRestic()
	}
}

// configure writes a configuration and applies it, which makes the first backup.
func (r *Run) configure(a arguments) {
	kind := a.words[0]
	args := []string{"init", "-name", clusterName, "-from", "ssh://root@" + r.hosts[0].address,
		"-repository", "file://" + filepath.Join(r.dir, "repository"), "-new-identity", "identity.txt"}
	if kind == "scheduled" || kind == "point-in-time" {
		args = append(args, "-schedule", "03:10")
	}
	r.must(os.MkdirAll(filepath.Join(r.dir, "repository"), 0o700))
	r.expectSuccess(r.requeen(Fault{}, args...))
	r.backsUpData, r.usesDefaults, r.harms = kind != "swarm-only", kind == "minimal", nil
	recovery := blockPattern("recovery").FindString(r.configuration())
	switch kind {
	case "point-in-time":
		r.enableWAL()
	case "dumps", "only-dumps":
		r.declareDumps(kind == "only-dumps")
	case "declared":
		r.declareSources()
	case "minimal":
		r.writeMinimalConfiguration("swarm {}\n  applications {}", "")
	case "live":
		r.writeMinimalConfiguration("swarm { consistency = \"live\" }\n  applications {}", recovery)
	case "swarm-only":
		r.writeMinimalConfiguration(`swarm { from = "follower" }`, recovery)
	}
	if slices.ContainsFunc(r.services, func(s *service) bool { return s.kind == kindCache }) {
		r.setAttribute("cluster", "disposable", allCaches)
	}
	r.noteBackup(func() Result { return r.apply() })
	r.expectSuccess(r.last)
	r.rememberBackup(backupID.FindString(r.requeen(Fault{}, "backup", "list").Stdout))
}

// allCaches is the value of disposable with which the user declares the present and future caches.
const allCaches = `["volume.*_cache"]`

// blockPattern matches a top-level block, as init and this package write it.
func blockPattern(header string) *regexp.Regexp {
	return regexp.MustCompile(`(?ms)^` + regexp.QuoteMeta(header) + ` [^\n]*\n.*?^}\n`)
}

// writeMinimalConfiguration keeps only the repository of init's configuration. contents are those of the backup block.
func (r *Run) writeMinimalConfiguration(contents, recovery string) {
	text := fmt.Sprintf("cluster %q {\n}\n", clusterName)
	for _, h := range r.hosts {
		role := "worker"
		if h.isManager {
			role = "manager"
		}
		text += fmt.Sprintf("node %q {\n  address = %q\n  role = %q\n}\n", h.name, h.address, role)
	}
	text += fmt.Sprintf("backup %q {\n  repository = \"backups\"\n  max_age = \"24h\"\n  %s\n}\n", backupName, contents)
	r.writeConfiguration(text + blockPattern("repository").FindString(r.configuration()) + recovery)
}

var permissionAdvice = regexp.MustCompile(`To permit it, add ("[\w-]+") to recovery \{ allow \}`)

// followPermissionAdvice adds the kind of recovery that the last command has asked for, and reports whether there was one.
// It changes only a configuration that began without a recovery block.
func (r *Run) followPermissionAdvice() bool {
	match := permissionAdvice.FindStringSubmatch(unwrap(r.last.output()))
	if !r.usesDefaults || match == nil || slices.Contains(r.permissions, match[1]) {
		return false
	}
	if r.permissions = append(r.permissions, match[1]); !blockPattern("recovery").MatchString(r.configuration()) {
		r.writeConfiguration(r.configuration() + "recovery {\n}\n")
	}
	r.setAttribute("recovery", "allow", "["+strings.Join(r.permissions, ", ")+"]")
	return true
}

func nodeHeader(name string) string { return fmt.Sprintf("node %q", name) }

// setAttribute replaces an attribute of a top-level block. An empty value removes the attribute.
func (r *Run) setAttribute(header, name, value string) {
	r.log(fmt.Sprintf("in %s: %s = %s", header, name, value))
	old := regexp.MustCompile(`(?m)^  ` + name + ` *= (\{[^}]*\}|.*).*\n`)
	r.writeConfiguration(blockPattern(header).ReplaceAllStringFunc(r.configuration(), func(block string) string {
		if block = old.ReplaceAllString(block, ""); value == "" {
			return block
		}
		return fmt.Sprintf("%s  %s = %s\n}\n", strings.TrimSuffix(block, "}\n"), name, value)
	}))
}

func (r *Run) declareSuccessor(lost, successor *host) {
	header := nodeHeader(successor.name)
	r.writeConfiguration(strings.Replace(r.configuration(), nodeHeader(lost.name), header, 1))
	r.setAttribute(header, "address", fmt.Sprintf("%q", successor.address))
	r.setAttribute(header, "replaces", fmt.Sprintf("[%q]", lost.name))
	r.setAttribute("cluster", "prune_nodes", "true")
}

// declareFormerName declares that the host which has replaced a lost one, perhaps after others, takes its place.
func (r *Run) declareFormerName(lost string) {
	isSuccessor := func(h *host) bool { return strings.HasPrefix(h.name, lost+"b") }
	if h := lists.Find(r.hosts, isSuccessor); h != nil {
		var formerNames []string
		for name := h.name; strings.HasSuffix(name, "b"); {
			name = strings.TrimSuffix(name, "b")
			formerNames = append(formerNames, strconv.Quote(name))
		}
		r.setAttribute(nodeHeader(h.name), "replaces", "["+strings.Join(formerNames, ", ")+"]")
	}
}

func (r *Run) declareAvailability(h *host, availability string) {
	h.isDrained = availability == "drain"
	r.setAttribute(nodeHeader(h.name), "availability", fmt.Sprintf("%q", availability))
}
