package database

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
)

// dragonflyClient stands in for redis-cli. Like a server with {timestamp} in dbfilename, it writes a new file each time.
const dragonflyClient = `#!/bin/sh
[ "$* $REDISCLI_AUTH" = "-h 127.0.0.1 -p 7000 ${TLS:+--tls --insecure }save two words" ] || { echo NOAUTH; exit; }
: >"dump-$STAMP-summary.dfs"
echo OK`

func TestDragonflyIsSavedWithoutFillingItsVolume(t *testing.T) {
	bin, data := t.TempDir(), t.TempDir()
	for name, text := range map[string]string{bin + "/redis-cli": dragonflyClient, data + "/dump-0-summary.dfs": "its own"} {
		if err := os.WriteFile(name, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	save := func(stamp, source string, flags ...string) (files []string, err error) {
		server := exec.Command("sh", append([]string{"-c", "echo; read -r _", "server", "--dir", data}, flags...)...)
		server.Env = lists.Filter(flags, func(flag string) bool { return strings.HasPrefix(flag, "DFLY_") })
		stop, _ := server.StdinPipe()
		started, _ := server.StdoutPipe()
		if err := server.Start(); err != nil {
			t.Fatal(err)
		}
		defer func() { _, _ = stop.Close(), server.Wait() }()
		_, _ = started.Read(make([]byte, 1))
		args := dragonfly.scriptCommand("save_process", strconv.Itoa(server.Process.Pid), source)
		command := exec.Command(args[0], args[1:]...)
		command.Env = []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "STAMP=" + stamp, "DFLY_port=7000"}
		if slices.Contains(flags, "--tls") {
			command.Env = append(command.Env, "TLS=1")
		}
		err = command.Run()
		names, _ := filepath.Glob(data + "/*.dfs")
		for _, name := range names {
			files = append(files, strings.Split(filepath.Base(name), "-")[1])
		}
		return files, err
	}
	const password = "--requirepass=two words"
	for i, c := range []struct {
		name, source string
		flags, want  []string
		fails        bool
	}{
		{"the first backup", data, []string{password}, []string{"0", "1"}, false},
		{"the second replaces it", data, []string{"--requirepass", "two words"}, []string{"0", "2"}, false},
		{"a wrong password", data, []string{"--requirepass=other"}, []string{"0", "2"}, true},
		{"another source", bin, []string{password}, []string{"0", "2"}, false},
		{"it keeps no data", data, []string{password, "--dbfilename="}, []string{"0", "2"}, false},
		{"a fixed name removes nothing", data, []string{password, "--dbfilename=dump"}, []string{"0", "2", "6"}, false},
		{"the entrypoint exports the password", data, []string{"DFLY_requirepass=two words"}, []string{"0", "6", "7"}, false},
		{"it uses TLS", data, []string{"--tls", password}, []string{"0", "6", "8"}, false},
	} {
		if files, err := save(strconv.Itoa(i+1), c.source, c.flags...); !slices.Equal(files, c.want) || (err != nil) != c.fails {
			t.Errorf("%s: the snapshots are %v, want %v; the error is %v", c.name, files, c.want, err)
		}
	}
}
