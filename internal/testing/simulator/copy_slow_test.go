//go:build slow

package simulator_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/testing/simulator"
)

const copyHost = "s1"

// stagingCopy is a copy of the application shop on one host. The run's model knows only the original.
type stagingCopy struct {
	inMemory
	address string
}

// withCopy runs an original with two applications on two nodes, and writes the configuration of its copy.
func withCopy(t *testing.T, setup string, test func(stagingCopy)) {
	t.Helper()
	run, err := simulateWithBackend(t, func(r *simulator.Run, b inMemory) error {
		if err := r.Play("hosts 1 1\ndeploy shop database tied w1\ndeploy blog files tied m1\n" + setup); err != nil {
			return err
		}
		c := stagingCopy{b, b.AddHost(copyHost)}
		c.expect(0, "backup", "get", "-config", "-as", "staging", "-only=application.shop", "-out", "staging",
			"-host", "m1=ssh://root@"+c.address)
		c.Wait(5 * time.Hour)
		test(c)
		return nil
	})
	if err != nil {
		t.Errorf("%s\n%v", run.Log.String(), err)
	}
}

// expect runs a command, and returns its output on one line. The command must not even try to write to the repository.
func (c stagingCopy) expect(status int, args ...string) string {
	c.t.Helper()
	dir, err := os.Getwd()
	must(c.t, err)
	defer func() { must(c.t, os.Chdir(dir)) }()
	before := c.StoredContents()
	result := c.Requeen(simulator.Invocation{Args: args, StateDir: filepath.Join(dir, "state-0"),
		Fault: simulator.Fault{Nth: 1, Pattern: "storage write", Lasts: true, IsDenied: true}})
	c.Settle()
	output := result.Stdout + result.Stderr
	c.t.Logf("$ requeen %s\n%s", strings.Join(args, " "), output)
	if result.Hit != "" || !maps.Equal(before, c.StoredContents()) {
		c.t.Errorf("%v has changed the repository, or tried to: %s", args, result.Hit)
	}
	if result.Status != status {
		c.t.Errorf("%v exits %d, want %d", args, result.Status, status)
	}
	return strings.Join(strings.Fields(output), " ")
}

func (c stagingCopy) onCopy(status int, args ...string) string {
	c.t.Helper()
	return c.expect(status, append([]string{"-chdir=staging"}, args...)...)
}

func (c stagingCopy) onOriginal(args ...string) {
	c.t.Helper()
	if result := c.Requeen(simulator.Invocation{Args: args, StateDir: "state-0"}); result.Status != 0 {
		c.t.Errorf("%v on the original exits %d:\n%s%s", args, result.Status, result.Stdout, result.Stderr)
	}
}

func (c stagingCopy) shopOn(host string) simulator.Task {
	return lists.Find(c.Tasks(), func(t simulator.Task) bool { return t.Service == "shop" && t.Host == host })
}

func (c stagingCopy) writesOn(host string) []string {
	return lists.Filter(c.shopOn(host).Files, func(name string) bool { return strings.HasPrefix(name, "write-") })
}

func (c stagingCopy) hasText(output string, texts ...string) {
	c.t.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			c.t.Errorf("the output lacks %q", text)
		}
	}
}

// isQuiet expects that the copy has nothing to do and nothing to report.
func (c stagingCopy) isQuiet() {
	c.t.Helper()
	task := c.shopOn(copyHost)
	for _, args := range [][]string{{"plan", "-detailed-exitcode"}, {"apply", "-auto-approve"}, {"status"}} {
		output := c.onCopy(0, args...)
		for _, noise := range []string{"RQ", "Warning", "Problem", "Note", "backup block"} {
			if strings.Contains(output, noise) {
				c.t.Errorf("%s prints %q", args[0], noise)
			}
		}
	}
	if now := c.shopOn(copyHost); task.ID == "" || now.ID != task.ID {
		c.t.Errorf("the copy's task was %q, and is %q", task.ID, now.ID)
	}
}

func TestACopyOnlyReadsItsOriginal(t *testing.T) {
	for name, setup := range map[string]string{
		"archives": "configure scheduled", "incremental with WAL": "enable-restic\nconfigure point-in-time\nstore-wal",
	} {
		t.Run(name, func(t *testing.T) {
			withCopy(t, setup, func(c stagingCopy) {
				c.hasText(c.onCopy(2, "status"), "1 problem", "does not exist yet")
				c.onCopy(0, "apply", "-auto-approve")
				c.isQuiet()
				c.hasText(c.onCopy(0, "status"), "copy of sim")

				for i := range 200 {
					c.Write(c.shopOn("w1"), fmt.Sprint("write-", 9000+i))
				}
				c.Wait(26 * time.Hour)
				c.onOriginal("backup", "run", "state")
				c.isQuiet()
				c.onCopy(0, "apply", "-auto-approve", "-restore=latest")
				if got, want := c.writesOn(copyHost), c.writesOn("w1"); !slices.Equal(got, want) {
					c.t.Errorf("after the refresh the copy has %v, and the original %v", got, want)
				}
				if files := strings.Join(c.Files(copyHost), "\n"); strings.Contains(files, ".requeen-") {
					c.t.Errorf("the refresh has left former data:\n%s", files)
				}
				c.Remove(c.shopOn(copyHost), c.writesOn(copyHost)...)
				c.Wait(40 * 24 * time.Hour)
				c.isQuiet()

				must(c.t, c.Docker(copyHost, "service", "rm", "shop"))
				c.hasText(c.onCopy(2, "status"), "differs from its copy_of block")
			})
		})
	}
}

func TestACopyIsRefreshedToATime(t *testing.T) {
	withCopy(t, "configure point-in-time", func(c stagingCopy) {
		c.Write(c.shopOn("w1"), "write-9000")
		c.Wait(time.Minute)
		at := time.Now().UTC().Format(time.RFC3339)
		c.Wait(time.Minute)
		c.Write(c.shopOn("w1"), "write-9001")
		c.onOriginal("backup", "wal", "state")
		has := func(write string) bool { return slices.Contains(c.writesOn(copyHost), write) }
		if c.onCopy(0, "apply", "-auto-approve"); has("write-9000") {
			c.t.Error("latest has replayed WAL")
		}
		c.onCopy(0, "apply", "-auto-approve", "-restore="+at)
		if !has("write-9000") || has("write-9001") {
			c.t.Errorf("at %s the copy has %v", at, c.writesOn(copyHost))
		}
		if c.onCopy(0, "apply", "-auto-approve", "-restore=latest+wal"); !has("write-9001") {
			c.t.Errorf("with all WAL the copy has %v", c.writesOn(copyHost))
		}
	})
}

func TestACopyRefusesTheHostsOfItsOriginal(t *testing.T) {
	withCopy(t, "configure init", func(c stagingCopy) {
		const file = "staging/staging.rq.hcl"
		written, err := os.ReadFile(file)
		must(c.t, err)
		tasks := c.Tasks()
		refuses := func(address string) {
			text := strings.ReplaceAll(string(written), c.address, address)
			must(c.t, os.WriteFile(file, []byte(text), 0o600))
			for _, args := range [][]string{{"apply", "-auto-approve"}, {"host", "cleanup", "-auto-approve"}} {
				c.hasText(c.onCopy(1, args...), diag.WrongCluster, `is a host of cluster "sim"`)
			}
		}
		const manager, worker = "192.0.2.11", "192.0.2.12"
		refuses(manager)
		refuses(worker)
		if now := c.Tasks(); len(now) != len(tasks) {
			c.t.Errorf("the original had the tasks %v, and has %v", tasks, now)
		}
		c.WipeSwarmDirectory("w1")
		refuses(worker)
	})
}

// A copy is looked after like any cluster, and none of that writes to the repository.
func TestACopyIsOperatedWithoutItsRepository(t *testing.T) {
	withCopy(t, "configure init", func(c stagingCopy) {
		c.onCopy(0, "apply", "-auto-approve")
		c.StopDocker(copyHost)
		c.onCopy(2, "status")
		c.onCopy(0, "apply", "-auto-approve")
		c.isQuiet()

		c.onCopy(0, "apply", "-auto-approve", "-reboot", "-approve=RQ484")
		c.isQuiet()

		c.onCopy(0, "plan", "-restore=latest", "-out", "refresh.plan")
		c.onCopy(0, "status", "-all", "-html", "status.html")
		c.onCopy(0, "backup", "diff", "latest", "live")

		c.SetStorageDown(true)
		c.onCopy(0, "apply", "-auto-approve")
		c.SetStorageDown(false)

		c.Reinstall(copyHost)
		c.onCopy(0, "apply", "-auto-approve")
		c.isQuiet()
	})
}

func TestACopyOfARecoveredClusterIsQuiet(t *testing.T) {
	withCopy(t, "configure init\nreinstall m1\nreinstall w1\ncheck", func(c stagingCopy) {
		if output := c.onCopy(0, "apply", "-auto-approve"); strings.Contains(output, diag.ReadElsewhere) {
			c.t.Error("the plan takes the original's recovery for a trial")
		}
		c.isQuiet()
		if got := c.writesOn(copyHost); len(got) == 0 {
			c.t.Error("the copy has no data")
		}
	})
}

// The original goes on changing after the copy was made. None of that is a problem of the copy.
func TestACopyIgnoresWhatHappensToItsOriginal(t *testing.T) {
	withCopy(t, "configure init", func(c stagingCopy) {
		c.onCopy(0, "apply", "-auto-approve")
		c.Wait(time.Hour)
		c.onOriginal("apply", "-auto-approve", "-approve="+diag.DataReplaced, "-restore=latest", "-only=volume.shop_data")
		c.isQuiet()

		c.Wait(time.Hour)
		c.Reinstall("m1")
		c.Reinstall("w1")
		c.onOriginal("apply", "-auto-approve", "-approve=RQ120,RQ121,RQ122,RQ124,RQ125")
		c.Settle()
		c.Write(c.shopOn("w1"), "write-9000")
		c.onOriginal("backup", "run", "state")
		c.isQuiet()
		c.onCopy(0, "apply", "-auto-approve", "-restore=latest")
		if got, want := c.writesOn(copyHost), c.writesOn("w1"); len(want) == 0 || !slices.Equal(got, want) {
			c.t.Errorf("after the refresh the copy has %v, and the original %v", got, want)
		}
	})
}

func TestThePlanFileOfAnEmptyCopyDoesNotSucceed(t *testing.T) {
	withCopy(t, "configure init", func(c stagingCopy) {
		c.onCopy(0, "plan", "-out", "first.plan")
		c.hasText(c.onCopy(1, "apply", "first.plan"), "A second plan restores", "requeen -chdir=staging apply")
		c.onCopy(0, "plan", "-out", "second.plan")
		c.onCopy(0, "apply", "second.plan")
		c.isQuiet()
	})
}

func TestACopyKnowsItsSettingsAfterADeployment(t *testing.T) {
	withCopy(t, "configure init", func(c stagingCopy) {
		const file = "staging/staging.rq.hcl"
		written, err := os.ReadFile(file)
		must(c.t, err)
		setsMode := func(mode string) {
			block := fmt.Sprintf("copy_of {\nenvironment = { shop = { MODE = %q } }", mode)
			must(c.t, os.WriteFile(file, []byte(strings.Replace(string(written), "copy_of {", block, 1)), 0o600))
		}
		setsMode("staging")
		c.onCopy(0, "apply", "-auto-approve")
		must(c.t, c.Docker(copyHost, "service", "update", "--label-rm", "io.requeen.copied_with", "shop"))
		c.Settle()
		c.isQuiet()

		setsMode("test")
		c.hasText(c.onCopy(2, "status"), "differs from its copy_of block")
		c.onCopy(0, "apply", "-auto-approve")
		c.onCopy(0, "host", "cleanup", "-auto-approve", "-without-copy")
		c.isQuiet()
	})
}

func TestACopyIsRefreshedFromANewerBackupOfItsApplication(t *testing.T) {
	for name, command := range map[string][]string{
		"a quick backup":             {"backup", "run", "state", "-only=application.shop"},
		"the backup after a restore": {"apply", "-auto-approve", "-approve=" + diag.DataReplaced, "-restore=latest+wal", "-only=database.shop"},
	} {
		t.Run(name, func(t *testing.T) {
			withCopy(t, "enable-restic\nconfigure point-in-time", func(c stagingCopy) {
				c.onCopy(0, "apply", "-auto-approve")
				c.Write(c.shopOn("w1"), "write-9000")
				c.Wait(time.Hour)
				c.onOriginal("backup", "wal", "state")
				c.onOriginal(command...)
				output := c.onCopy(0, "apply", "-auto-approve", "-restore=latest", "-only=application.shop")
				if got := c.writesOn(copyHost); !slices.Contains(got, "write-9000") || strings.Contains(output, diag.OlderHoldsData) {
					c.t.Errorf("after the refresh the copy has %v", got)
				}
			})
		})
	}
}
