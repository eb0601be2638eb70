package isolated

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	ServeIfChild(func(input []byte) ([]byte, error) {
		action, argument, _ := strings.Cut(string(input), " ")
		text, err := act(action, argument)
		if err != nil {
			text = "error: " + err.Error()
		}
		return []byte(text), nil
	})
	os.Exit(m.Run())
}

// act runs in the child.
func act(action, argument string) (string, error) {
	var kept [][]byte
	switch action {
	case "read":
		data, err := os.ReadFile(argument)
		return string(data), err
	case "write":
		return "written", os.WriteFile(argument, nil, 0o600)
	case "chmod":
		return "changed", os.Chmod(argument, 0o777)
	case "environ":
		return strings.Join(os.Environ(), " "), nil
	case "descriptor":
		data := make([]byte, 100)
		_, err := syscall.Pread(inheritedDescriptor, data, 0)
		return string(data), err
	case "dial":
		network, address, _ := strings.Cut(argument, " ")
		_, err := net.Dial(network, address)
		return "connected", err
	case "exec":
		return "started", exec.Command("/bin/true").Run()
	case "signal":
		var parent int
		_, _ = fmt.Sscan(argument, &parent)
		return "signalled", syscall.Tgkill(parent, parent, 0)
	case "allocate":
		for range 8 {
			kept = append(kept, make([]byte, 256<<20))
		}
		return fmt.Sprint(len(kept)), nil
	case "flood":
		return strings.Repeat("x", maxOutputBytes), nil
	case "spin":
		for {
			runtime.Gosched()
		}
	}
	return "", errors.New("unknown action")
}

const inheritedDescriptor = 200

func TestChildReachesOnlyItsFiles(t *testing.T) {
	root, outside := t.TempDir(), t.TempDir()
	secret := filepath.Join(outside, "key")
	must(t, os.WriteFile(secret, []byte("MARKER"), 0o600))
	must(t, os.WriteFile(filepath.Join(root, "own"), []byte("own text"), 0o600))
	must(t, os.Symlink(secret, filepath.Join(root, "link")))
	t.Setenv("TOKEN", "MARKER")
	file, err := os.Open(secret)
	must(t, err)
	defer file.Close()
	must(t, syscall.Dup3(int(file.Fd()), inheritedDescriptor, 0))
	defer func() { _ = syscall.Close(inheritedDescriptor) }()
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer tcp.Close()
	local, err := net.Listen("unix", filepath.Join(root, "s"))
	must(t, err)
	defer local.Close()

	for input, want := range map[string]string{
		"read own":       "own text",
		"read " + secret: "permission denied",
		"read link":      "permission denied",
		fmt.Sprintf("read /proc/%d/environ", os.Getpid()): "permission denied",
		"write own":                        "permission denied",
		"write new":                        "permission denied",
		"chmod " + secret:                  "not permitted",
		"environ":                          "GOMAXPROCS",
		"descriptor":                       "bad file descriptor",
		"dial tcp " + tcp.Addr().String():  "not permitted",
		"dial unix s":                      "not permitted",
		"exec":                             "error: ",
		fmt.Sprint("signal ", os.Getpid()): "not permitted",
	} {
		p := Process{Root: root, Input: []byte(input), TimeLimit: time.Minute, MemoryLimitBytes: 1 << 30}
		got, err := p.Run(t.Context())
		if err != nil || !strings.Contains(string(got), want) || strings.Contains(string(got), "MARKER") {
			t.Errorf("%s: got %q and error %v, want %q", input, got, err, want)
		}
	}
}

func TestChildEndsAtItsLimits(t *testing.T) {
	for _, c := range []struct {
		input, want string
		limit       time.Duration
	}{
		{"allocate", "more than 1024 MiB", time.Minute},
		{"flood", "larger than 16 MiB", time.Minute},
		{"spin", "longer than 1s", time.Second},
	} {
		_, err := Process{Root: t.TempDir(), Input: []byte(c.input), TimeLimit: c.limit, MemoryLimitBytes: 1 << 30}.Run(t.Context())
		if !errors.Is(err, ErrChildFailed) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.input, err, c.want)
		}
	}
}

func TestChildThatCannotConfineItselfHandlesNothing(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), os.Args[0], childArgument, filepath.Join(t.TempDir(), "missing"), "1m", "1000000000")
	cmd.Stdin = strings.NewReader("environ")
	output, err := cmd.Output()
	if err == nil || len(output) > 0 {
		t.Errorf("got %q and error %v", output, err)
	}
}
