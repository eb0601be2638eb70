//go:build lab

package lab

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// childEnv makes this test program act as `lab up` or `lab down`, so that a
// test can kill it.
const childEnv = "REQUEEN_LAB_TEST_CHILD"

func TestMain(m *testing.M) {
	if text := os.Getenv(childEnv); text != "" {
		os.Exit(child(text))
	}
	os.Exit(m.Run())
}

func child(text string) int {
	var o Options
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		fmt.Println(err)
		return 2
	}
	_, err := Up(context.Background(), o, func(line string) { fmt.Println(line) })
	if err != nil {
		fmt.Println(err)
		return 1
	}
	return 0
}

// suite is what REQUEEN_LAB_SUITE says: the same tests run on each engine.
func suite() string { return os.Getenv("REQUEEN_LAB_SUITE") }

func up(t *testing.T, o Options) *Lab {
	t.Helper()
	o.Suite, o.Install = suite(), true
	t.Cleanup(func() { down(t, o.Name) })
	start := time.Now()
	l, err := Up(t.Context(), o, func(line string) { t.Logf("%5.1f s  %s", time.Since(start).Seconds(), line) })
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// down removes a lab and looks for what it may have left.
func down(t *testing.T, name string) {
	t.Helper()
	dir, err := findDir(name)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Down(context.Background(), name, nil); err != nil {
		t.Errorf("removing lab %s: %v", name, err)
	}
	for _, left := range leftovers(t, name, dir) {
		t.Errorf("lab %s left behind: %s", name, left)
	}
}

func leftovers(t *testing.T, name, dir string) []string {
	t.Helper()
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		t.Fatal(err)
	}
	left := mountsBelow(string(mounts), dir)
	for _, path := range []string{dir, filepath.Join(Root, name), "/sys/class/net/" + operatorIf(name)} {
		if exists(path) {
			left = append(left, path)
		}
	}
	books, _ := filepath.Glob("/run/systemd/nspawn/*/" + cgroupName(name) + "-*")
	left = append(left, books...)
	for _, tree := range hierarchies() {
		if group := filepath.Join(tree, cgroupName(name)); exists(group) {
			left = append(left, group)
		}
	}
	commands, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, c := range commands {
		if text, err := os.ReadFile(c); err == nil && strings.Contains(string(text), dir+"/") {
			left = append(left, c+": "+strings.ReplaceAll(string(text), "\x00", " "))
		}
	}
	return left
}

// interfaces are the machine's, by name. Another lab may come and go; this
// one's own cable is looked for in leftovers.
func interfaces(t *testing.T) []string {
	t.Helper()
	list, err := net.Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, i := range list {
		if !strings.HasPrefix(i.Name, operatorIf("")) {
			names = append(names, i.Name)
		}
	}
	slices.Sort(names)
	return names
}

func ssh(t *testing.T, l *Lab, node string, args ...string) (string, error) {
	t.Helper()
	argv, err := l.Command(node, args...)
	if err != nil {
		t.Fatal(err)
	}
	argv = slices.Insert(argv, 1, "-o", "BatchMode=yes", "-o", "ConnectTimeout=2")
	out, err := exec.CommandContext(t.Context(), argv[0], argv[1:]...).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func swarmStates(t *testing.T, l *Lab) map[string]string {
	t.Helper()
	st, err := l.Status(t.Context())
	must(t, err)
	states := map[string]string{}
	for _, n := range st.Nodes {
		states[n.Name] = n.Swarm
	}
	return states
}

func labSSH(t *testing.T, l *Lab) {
	for _, n := range []string{"m1", "w1"} {
		if out, err := ssh(t, l, n, "hostname; id -un"); err != nil || out != n+"\nroot" {
			t.Errorf("ssh to %s: %q, %v", n, out, err)
		}
	}
	node, err := l.Node("m2")
	must(t, err)
	argv := []string{"-F", l.SSHConfig(), "-o", "BatchMode=yes", "ops@" + node.Address, "id -un; sudo -n id -un; sudo -n systemctl is-active docker"}
	out, err := exec.CommandContext(t.Context(), "ssh", argv...).CombinedOutput()
	if got := strings.TrimSpace(string(out)); err != nil || got != "ops\nroot\nactive" {
		t.Errorf("ssh as ops: %q, %v", got, err)
	}
}

func labContent(t *testing.T, l *Lab) {
	for _, name := range secretNames {
		if _, err := l.Run(t.Context(), "m1", "docker secret inspect "+name); err != nil {
			t.Error(err)
		}
	}
	node, err := l.Node("w1")
	must(t, err)
	conn, err := net.DialTimeout("tcp", node.Address+":8080", 5*time.Second)
	must(t, err)
	defer conn.Close()
	fmt.Fprint(conn, "GET / HTTP/1.0\r\n\r\n")
	var found bool
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		found = found || strings.HasPrefix(lines.Text(), "secret api-token ")
	}
	if !found {
		t.Error("a task on w1 does not show the secret that it was given")
	}
}

func labCut(t *testing.T, l *Lab) {
	reach := func(to string) bool {
		n, err := l.Node(to)
		must(t, err)
		_, err = l.Run(t.Context(), "m3", "timeout 3 bash -c '</dev/tcp/"+n.Address+"/22'")
		return err == nil
	}
	operator := func() bool {
		_, err := ssh(t, l, "m3", "true")
		return err == nil
	}
	// What should be reached is waited for: a neighbour that was not answered
	// stays unknown for a moment. What should not be is tried once, for long.
	expect := func(what string, want bool, try func() bool) {
		t.Helper()
		if !want {
			if try() {
				t.Errorf("%s is possible", what)
			}
			return
		}
		if err := WaitFor(t.Context(), 30*time.Second, what, func() (bool, error) { return try(), nil }); err != nil {
			t.Error(err)
		}
	}
	check := func(when string, fromOperator, toM1, toM2 bool) {
		t.Helper()
		expect(when+": ssh from the operator to m3", fromOperator, operator)
		expect(when+": m3 to m1", toM1, func() bool { return reach("m1") })
		expect(when+": m3 to m2", toM2, func() bool { return reach("m2") })
	}
	check("before", true, true, true)
	must(t, l.Cut(t.Context(), "m3", CutOperator))
	check("cut from the operator", false, true, true)
	must(t, l.Cut(t.Context(), "m3", "m1"))
	check("cut from m1", true, false, true)
	must(t, l.Kill(t.Context(), "m3"))
	must(t, l.StartNode(t.Context(), "m3"))
	check("cut from m1, booted again", true, false, true)
	must(t, l.Cut(t.Context(), "m3"))
	check("cut from all", false, false, false)
	must(t, l.Kill(t.Context(), "m3"))
	must(t, l.StartNode(t.Context(), "m3"))
	check("cut from all, booted again", false, false, false)
	must(t, l.Heal(t.Context(), "m3"))
	check("healed", true, true, true)
	if err := l.Cut(t.Context(), "m3", "nobody"); err == nil {
		t.Error("a node can be cut from one that does not exist")
	}
}

func labKill(t *testing.T, l *Lab) {
	must(t, l.Kill(t.Context(), "m2"))
	if runs, err := l.Running("m2"); err != nil || runs {
		t.Errorf("m2 runs after it was killed: %t, %v", runs, err)
	}
	if _, err := l.Run(t.Context(), "m2", "true"); err == nil {
		t.Error("a script runs on a dead node")
	}
	if !exists(l.Disk("m2", "swarm", "certificates")) {
		t.Errorf("%s is gone", l.Disk("m2", "swarm", "certificates"))
	}
	must(t, l.StartNode(t.Context(), "m2"))
	err := WaitFor(t.Context(), time.Minute, "m2 to be locked", func() (bool, error) {
		return swarmStates(t, l)["m2"] == "locked", nil
	})
	must(t, err)
	must(t, l.Unlock(t.Context(), "m2"))
	err = WaitFor(t.Context(), time.Minute, "m2 to be active", func() (bool, error) {
		return swarmStates(t, l)["m2"] == "active", nil
	})
	must(t, err)
}

func labAdd(t *testing.T, l *Lab) {
	n, err := l.AddNode(t.Context(), "manager")
	must(t, err)
	if n.Name != "m4" || swarmStates(t, l)["m4"] != "inactive" {
		t.Errorf("the added node %s is %s", n.Name, swarmStates(t, l)["m4"])
	}
	if out, err := ssh(t, l, "m4", "hostname"); err != nil || out != "m4" {
		t.Errorf("ssh to the added node: %q, %v", out, err)
	}
}

// labReboot has a node boot again from the inside, as an operator would.
func labReboot(t *testing.T, l *Lab) {
	boot := func() string {
		out, err := l.Run(t.Context(), "w1", "ls /run/requeen-lab-mark 2>&1; true")
		if err != nil {
			return ""
		}
		return out
	}
	_, err := l.Run(t.Context(), "w1", "touch /run/requeen-lab-mark && systemctl --no-block reboot")
	must(t, err)
	err = WaitFor(t.Context(), 2*time.Minute, "w1 to boot again and be active", func() (bool, error) {
		return strings.Contains(boot(), "No such file") && swarmStates(t, l)["w1"] == "active", nil
	})
	must(t, err)
}

func killUpAt(t *testing.T, o Options, at string) {
	t.Helper()
	text, err := json.Marshal(o)
	must(t, err)
	cmd := exec.Command("/proc/self/exe")
	cmd.Env = append(os.Environ(), childEnv+"="+string(text))
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	var said []string
	for lines := bufio.NewScanner(out); lines.Scan(); {
		said = append(said, lines.Text())
		if strings.Contains(lines.Text(), at) {
			must(t, cmd.Process.Kill())
		}
	}
	if err := cmd.Wait(); err == nil || !strings.Contains(strings.Join(said, "\n"), at) {
		t.Fatalf("lab up was not killed at %q: %v\n%s", at, err, strings.Join(said, "\n"))
	}
}
