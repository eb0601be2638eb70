package cli

import (
	"os"
	"regexp"
	"slices"
	"sort"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

const module = "github.com/requeen/requeen/"

// walls says which wings, or parts of them, each wing may import beside itself and base. A name without a slash before it
// is below internal. The wings that have no row only test the others.
var walls = map[string]string{
	"base":        "",
	"application": "state /schema rules/placement",
	"state":       "application/database",
	"/schema":     "application/database repository/recipients repository/repourl",
	"cluster":     "state /schema application rules/health rules/placement",
	"rules":       "state /schema application cluster /plan/document repository/recipients",
	"/plan":       "state /schema application cluster rules repository/recipients",
	"report":      "state /schema application cluster rules /plan",
	"/apply":      "state application/database cluster rules/health rules/keeping rules/outcome rules/placement rules/restored rules/stale /plan runfiles/journal",
	"runfiles":    "/plan/document /apply/ports",
	"repository":  "state world/helper world/host/ssh",
	"world":       "state /schema application cluster rules repository /apply/ports",
	"output":      "state /schema cluster rules report /plan /apply/ports",
	"command":     "state /schema application cluster rules /plan report /apply runfiles repository world output",
	"cli":         "state /schema cluster rules/review /plan report /apply repository world output command lab /docs",
	"/cmd":        "cli world/hostprogram",
}

// mostEntries bounds the listing of internal, which is to show the design.
const mostEntries = 16

// isWithin reports whether a package lies in a wing, or in a part of one.
func isWithin(name, wing string) bool {
	top, isPublic := strings.CutPrefix(wing, "/")
	if !isPublic {
		top = "internal/" + wing
	}
	return name == top || strings.HasPrefix(name, top+"/")
}

// ajar are the parts of a door's vendor that another package may import, too.
var ajar = map[string][]string{
	"internal/testing/swarmtest":            {"github.com/moby/swarmkit"},
	"internal/testing/simulator/simcluster": {"github.com/moby/swarmkit", "github.com/docker/docker", "go.etcd.io/"},

	"internal/application/traefik": {"gopkg.in/yaml.v3"},
	"internal/repository/tarball":  {"github.com/klauspost/compress/zstd"},
	"internal/world/raftdir":       {"github.com/docker/docker/daemon/cluster/convert"},
	"internal/rules/placement":     {"github.com/moby/swarmkit/v2/api", "github.com/moby/swarmkit/v2/manager/constraint", "github.com/moby/swarmkit/v2/manager/scheduler"},
	"internal/world/swarmobjects":  {"github.com/docker/docker/api/types/"},
}

// doors are the vendors that one package alone may import.
var doors = map[string]string{
	"github.com/docker/docker":      "internal/world/engine",
	"github.com/moby/swarmkit":      "internal/world/raftdir",
	"go.etcd.io/":                   "internal/world/raftdir",
	"gocloud.dev":                   "internal/repository/store",
	"github.com/aws":                "internal/repository/store/s3",
	"github.com/Azure":              "internal/repository/store/azure",
	"github.com/pkg/sftp":           "internal/repository/store/sftp",
	"golang.org/x/oauth2":           "internal/repository/store/gcs",
	"filippo.io/age":                "internal/repository/encryption",
	"github.com/klauspost/compress": "internal/repository/archive",
	"github.com/mikelolasagasti":    "internal/repository/tarball",
	"github.com/hashicorp/hcl":      "schema",
	"github.com/zclconf/go-cty":     "schema",
	"github.com/nicholas-fedor":     "internal/command/notify",
	"github.com/google/go-github":   "internal/world/forge",
	"gitlab.com/gitlab-org":         "internal/world/forge",
	"code.gitea.io":                 "internal/world/forge",
	"github.com/spf13":              "internal/cli",

	"github.com/landlock-lsm":           "internal/command/ci/internal/isolated",
	"github.com/elastic/go-seccomp-bpf": "internal/command/ci/internal/isolated",

	"gopkg.in/yaml.v3": "internal/application/compose",

	"github.com/go-json-experiment": "internal/repository",

	"github.com/santhosh-tekuri/jsonschema": "(tests)",
}

// noVendors are the packages which reach no door at all, however indirectly.
var noVendors = []string{"internal/state", "internal/state/statefile", "internal/base/diag", "internal/runfiles/planfile", "apply", "internal/output/view", "internal/lab", "internal/world/host", "internal/rules/retention"}

func TestWalls(t *testing.T) {
	pkgs, err := packages.Load(&packages.Config{Mode: packages.NeedName | packages.NeedImports | packages.NeedDeps}, "../../...")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range pkgs {
		for _, e := range p.Errors {
			t.Fatalf("%s: %v", p.PkgPath, e)
		}
		checkDirect(t, strings.TrimPrefix(p.PkgPath, module), p)
		checkTransitive(t, strings.TrimPrefix(p.PkgPath, module), p)
	}
	entries, err := os.ReadDir("..")
	if err != nil || len(entries) > mostEntries {
		t.Errorf("internal has %d entries; put a new package into a wing (%v)", len(entries), err)
	}
}

// hostProgramDoors are the doors that requeen-host may reach. Importing another adds megabytes to every upload, even if
// nothing calls it. HCL comes with the types of schema.
var hostProgramDoors = []string{"internal/world/engine", "internal/repository", "internal/repository/archive",
	"internal/repository/encryption", "schema"}

func TestTheHostProgramImportsNoLargeVendor(t *testing.T) {
	config := &packages.Config{Mode: packages.NeedName | packages.NeedImports | packages.NeedDeps, BuildFlags: []string{"-tags=hostprogram"}}
	pkgs, err := packages.Load(config, module+"cmd/requeen-host")
	if err != nil || packages.PrintErrors(pkgs) > 0 {
		t.Fatal("requeen-host can't be loaded:", err)
	}
	for p := range packages.Postorder(pkgs) {
		for path := range p.Imports {
			for door, owner := range doors {
				if strings.HasPrefix(p.PkgPath, module) && strings.HasPrefix(path, door) && !slices.Contains(hostProgramDoors, owner) {
					t.Errorf("requeen-host reaches %s through %s", path, p.PkgPath)
				}
			}
		}
	}
}

func checkDirect(t *testing.T, name string, p *packages.Package) {
	for path := range p.Imports {
		for door, owner := range doors {
			may := slices.ContainsFunc(ajar[name], func(part string) bool { return strings.HasPrefix(path, part) })
			if strings.HasPrefix(path, door) && name != owner && !strings.HasPrefix(name, owner+"/") && !may {
				t.Errorf("%s imports %s: only %s may", name, path, owner)
			}
		}
	}
	for wing, others := range walls {
		if !isWithin(name, wing) || testHelper.MatchString(name) {
			continue
		}
		for path := range p.Imports {
			ours, isOurs := strings.CutPrefix(path, module)
			if isOurs && !slices.ContainsFunc(append(strings.Fields(others), wing, "base"), func(other string) bool { return isWithin(ours, other) }) {
				t.Errorf("%s imports %s, which the wall of %s forbids", name, ours, wing)
			}
		}
	}
}

// testHelper matches the packages beside a product's package that only tests import.
var testHelper = regexp.MustCompile(`/[a-z]+test$`)

func checkTransitive(t *testing.T, name string, p *packages.Package) {
	if !slices.Contains(noVendors, name) {
		return
	}
	for _, path := range importsOf(p) {
		for door := range doors {
			// apply, view and planfile reach HCL's types through plan's
			// Config; schema keeps them out of Config itself.
			throughSchema := doors[door] == "schema"
			if strings.HasPrefix(path, door) && !throughSchema {
				t.Errorf("%s reaches %s: it must know no vendor, however indirectly", name, path)
			}
		}
	}
}

// importsOf gives every package that p imports, directly or not, sorted. It leaves out the imports of internal/rules/placement,
// which calls only pure functions of swarmkit.
func importsOf(p *packages.Package) []string {
	found := map[string]bool{}
	var walk func(*packages.Package)
	walk = func(p *packages.Package) {
		for path, next := range p.Imports {
			if !found[path] && path != module+"internal/rules/placement" {
				found[path] = true
				walk(next)
			}
		}
	}
	walk(p)
	paths := make([]string, 0, len(found))
	for path := range found {
		paths = append(paths, path)
	}
	sort.Strings(paths)
	return paths
}
