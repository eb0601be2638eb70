package host

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/world/host/systemd"
)

const (
	defaultRoot   = "/var/lib/docker"
	defaultConfig = "/etc/docker/daemon.json"
	snapUnit      = "snap.docker.dockerd.service"
	snapRoot      = "/var/snap/docker/common/var-lib-docker"
)

// startedBy is how a host's systemd starts its engine, and what is found there of it.
type startedBy struct {
	unit        string // "" where none was found
	masked      bool   // which hides how the unit starts it
	installed   bool   // an engine's program is on the host
	rival       string // another unit that starts an engine; neither runs
	process     []string
	shown       string // ExecStart, Environment, EnvironmentFiles and UnsetEnvironment by systemctl show
	manager     string // systemctl show-environment
	systemd     int    // its version, 0 when unknown
	script      bool   // the program that ExecStart names is a script
	files       []environmentFile
	config      string   // the default daemon.json, "" where there is none
	configLost  bool     // that is a link that leads nowhere
	snapSetting string   // what snap says of the setting data-root
	listens     []string // where its socket unit does
	rootless    string   // the socket of an engine that a user runs there, "" where none is
	off         bool     // systemd neither runs the unit nor starts it at boot
}

// environmentFile is one that the unit names.
type environmentFile struct {
	path    string
	found   bool
	text    string
	problem bool // it is there and can't be read whole
	needed  bool // systemd starts nothing without it
}

// readStartedBy reads what probe.sh says of it.
func readStartedBy(v map[string]string, files, listens []string) startedBy {
	plain := func(key string) string {
		text, _ := base64.StdEncoding.DecodeString(v[key])
		return string(text)
	}
	s := startedBy{unit: v["service"], masked: v["load"] == "masked", installed: v["engine_installed"] == "1", rival: v["rival"], configLost: v["daemon_json_lost"] == "1", shown: plain("unit_command"), manager: plain("systemd_environment"),
		script: v["unit_script"] == "1", config: plain("daemon_json"), snapSetting: strings.TrimSpace(plain("snap_data_root")),
		listens: listens, rootless: plain("rootless")}
	s.off = (v["active_state"] == "inactive" || v["active_state"] == "failed") && v["file_state"] != "enabled"
	s.systemd, _ = strconv.Atoi(leadingDigits(v["systemd"]))
	if line := strings.TrimSuffix(plain("process"), "\x00"); line != "" {
		s.process = strings.Split(line, "\x00")
	}
	for _, line := range files { // NEEDED STATE PATH [TEXT]
		f := strings.Fields(line)
		if len(f) < 3 {
			continue
		}
		name, _ := base64.StdEncoding.DecodeString(f[2])
		e := environmentFile{path: string(name), needed: f[0] == "no", found: f[1] != "gone", problem: f[1] == "unread"}
		if len(f) > 3 {
			text, _ := base64.StdEncoding.DecodeString(f[3])
			e.text = string(text)
		}
		s.files = append(s.files, e)
	}
	return s
}

func leadingDigits(text string) string {
	return text[:len(text)-len(strings.TrimLeft(text, "0123456789"))]
}

// dataRoot is where the engine keeps its data once it is started, or why that can't be
// known. read gives another configuration file than the default one.
func (s startedBy) dataRoot(read func(path string) (text string, found bool)) (root, why string) {
	switch {
	case s.ofAUser():
		return "", s.ofAUserWords()
	case s.masked:
		return "", "its engine's unit is masked, which hides how the engine is started"
	case s.unit == "":
		return "", "no unit that starts an engine was found"
	}
	if s.rival != "" {
		return "", fmt.Sprintf("%s and %s both start an engine, and neither runs", s.unit, s.rival)
	}
	if s.unit == snapUnit && !s.calls() {
		return s.snapRoot()
	}
	words, why := s.words()
	if why != "" {
		return "", why
	}
	root, config := placeFlags(words)
	text, found := s.configuration(config, read)
	inConfig, why := rootInConfig(text)
	config = cmp.Or(config, defaultConfig)
	switch {
	case !found && root == "":
		return "", fmt.Sprintf("%s gives its engine the configuration %s, which can't be read", s.unit, config)
	case why != "" && root == "":
		return "", fmt.Sprintf("%s %s", config, why)
	case root != "" && inConfig != "" && path.Clean(root) != path.Clean(inConfig):
		return "", fmt.Sprintf("%s says %s, and %s says %s", s.unit, root, config, inConfig)
	}
	root = cmp.Or(root, inConfig, defaultRoot)
	if !path.IsAbs(root) {
		return "", fmt.Sprintf("%s gives its engine the data root %q, which is not an absolute path", s.unit, root)
	}
	return path.Clean(root), ""
}

// remapsUsers tells whether the engine has userns-remap, with which it uses a directory of its own below the data root.
func (s startedBy) remapsUsers(read readConfig) bool {
	words, _ := s.words()
	_, config := placeFlags(words)
	text, _ := s.configuration(config, read)
	var c struct {
		Users string `json:"userns-remap"`
	}
	return json.Unmarshal([]byte(strings.TrimPrefix(text, "\uFEFF")), &c) == nil && c.Users != "" ||
		slices.ContainsFunc(words, func(word string) bool { return strings.HasPrefix(word, "--userns-remap") })
}

// hasLiveRestore reports whether the engine's next start turns live-restore on.
func (s startedBy) hasLiveRestore(read readConfig) bool {
	words, why := s.command()
	if why != "" {
		words, _ = s.words()
	}
	_, config := placeFlags(words)
	text, _ := s.configuration(config, read)
	var c struct {
		On bool `json:"live-restore"`
	}
	return json.Unmarshal([]byte(strings.TrimPrefix(text, "\uFEFF")), &c) == nil && c.On ||
		slices.Contains(words, "--live-restore") || slices.Contains(words, "--live-restore=true")
}

// calls tells whether the unit's process is the engine itself.
func (s startedBy) calls() bool { return len(s.process) > 0 && isEngine(s.process[0], s.process[1:]) }

// words are those with which the engine is called: those of its process, or else of its unit.
func (s startedBy) words() (words []string, why string) {
	if s.calls() {
		return s.process, ""
	}
	return s.command()
}

// configuration is the text of the file that the engine's words name, "" for the default one.
func (s startedBy) configuration(name string, read func(path string) (text string, found bool)) (text string, found bool) {
	if name != "" && name != defaultConfig {
		return read(name)
	}
	return s.config, !s.configLost
}

// snapRoot is the data root that the snap's wrapper takes.
func (s startedBy) snapRoot() (root, why string) {
	switch {
	case path.IsAbs(s.snapSetting) && !strings.ContainsAny(s.snapSetting, "\n"):
		return path.Clean(s.snapSetting), ""
	case strings.Contains(s.snapSetting, "has no") && strings.Contains(s.snapSetting, "configuration"):
		return snapRoot, ""
	}
	return "", "snap get docker data-root does not report it on that host"
}

// command is how systemd would call the engine.
func (s startedBy) command() (words []string, why string) {
	var program, line, unset string
	commands := 0
	env := map[string]string{}
	for _, v := range strings.Split(s.manager, "\n") {
		systemd.ReadAssignments(strings.Replace(v, "=$'", "='", 1), env)
	}
	for _, shown := range strings.Split(s.shown, "\n") {
		key, value, _ := strings.Cut(shown, "=")
		switch key {
		case "ExecStart":
			commands++
			program, line = systemd.ExecStart(value)
		case "Environment":
			systemd.ReadAssignments(value, env)
		case "UnsetEnvironment":
			unset = value
		}
	}
	if commands != 1 || line == "" {
		return nil, "systemctl does not report a single command with which " + s.unit + " starts its engine"
	}
	words = strings.Fields(line)
	if !isEngine(program, words[1:]) || s.script && !passesOn(program) {
		return nil, fmt.Sprintf("%s starts %s, which calls the engine with its own arguments", s.unit, program)
	}
	if torn(words) {
		return nil, s.unit + " has a path with a space, which looks like two arguments in the output of systemctl"
	}
	if !strings.Contains(line, "$") {
		return words, ""
	}
	for _, f := range s.files {
		switch {
		case f.problem:
			return nil, fmt.Sprintf("%s takes arguments from %s, which can't be read", s.unit, f.path)
		case !f.found && f.needed:
			return nil, fmt.Sprintf("%s takes arguments from %s, which does not exist", s.unit, f.path)
		}
		systemd.ReadEnvironmentFile(f.text, s.systemd, env)
	}
	for _, word := range systemd.SplitQuoted(unset) {
		name, value, both := strings.Cut(word, "=")
		if !both || env[name] == value {
			delete(env, name)
		}
	}
	words, open := systemd.Expand(words, env)
	if open != "" {
		return nil, fmt.Sprintf("%s calls its engine with $%s, which systemd only sets at startup", s.unit, open)
	}
	return words, ""
}

// isEngine tells whether a program with its words is the engine: dockerd, as some
// distributions call it, or the older "docker daemon".
func isEngine(program string, words []string) bool {
	switch path.Base(program) {
	case "dockerd", "dockerd-current", "dockerd-ce":
		return true
	case "docker", "docker-current":
		return len(words) > 0 && words[0] == "daemon"
	}
	return false
}

// passesOn tells of the scripts that Flatcar and NixOS have in front of the engine, which give it all
// words and no data root.
func passesOn(program string) bool {
	nix, _ := path.Match("/nix/store/*-docker-*/bin/dockerd", program)
	return nix || program == "/usr/lib/flatcar/dockerd" || program == "/usr/lib/coreos/dockerd"
}

var rootFlags, configFlags = []string{"--data-root", "--graph", "-g"}, []string{"--config-file"}

// placeFlags are what an engine's words say of the data root and of its configuration;
// the last one of a kind counts.
func placeFlags(words []string) (root, config string) {
	for i, word := range words {
		name, value, joined := strings.Cut(word, "=")
		if !joined && i+1 < len(words) {
			value = words[i+1]
		}
		switch {
		case slices.Contains(rootFlags, name):
			root = value
		case slices.Contains(configFlags, name):
			config = value
		case strings.HasPrefix(word, "-g") && path.IsAbs(word[2:]):
			root = word[2:]
		}
	}
	return root, config
}

// torn tells whether a word that is no flag follows the value of one that names a
// place: an engine takes none, so that it is the rest of a path with a blank in it.
func torn(words []string) bool {
	for i, word := range words {
		name, _, joined := strings.Cut(word, "=")
		if !slices.Contains(rootFlags, name) && !slices.Contains(configFlags, name) {
			continue
		}
		next := i + 1
		if !joined {
			next++
		}
		if next < len(words) && !strings.HasPrefix(words[next], "-") && !strings.HasPrefix(words[next], "$") {
			return true
		}
	}
	return false
}

// rootInConfig is the data root in an engine's configuration file.
func rootInConfig(text string) (root, why string) {
	text = strings.TrimPrefix(text, "\uFEFF")
	if strings.TrimSpace(text) == "" {
		return "", ""
	}
	var c struct {
		Root  string `json:"data-root"`
		Graph string `json:"graph"`
	}
	if json.Unmarshal([]byte(text), &c) != nil {
		return "", notJSON
	}
	return cmp.Or(c.Root, c.Graph), ""
}

const notJSON = "is no JSON that an engine can read"
