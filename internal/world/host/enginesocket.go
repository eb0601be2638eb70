package host

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
)

// usualSocket is where an engine's API listens that nobody told otherwise.
const usualSocket = "/run/docker.sock"

// engineSocket is where a host's engine can be asked, or why it can't be.
type engineSocket struct {
	path    string
	problem *state.Problem
}

// EngineSocket is where the engine's API listens on the host, as the last Probe found it. A
// host that was not looked at yet is looked at; service is its engine's unit, "" to find it.
func (h *Host) EngineSocket(ctx context.Context, service string) (string, error) {
	if h.cachedEngineSocket.Load() == nil {
		if err := h.Connect(ctx); err != nil {
			return "", err
		}
		looks, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		if _, err := h.Probe(looks, ProbeOptions{Service: service}); err != nil && !errors.Is(err, ErrIncomplete) {
			if looks.Err() != nil && ctx.Err() == nil { // what looks at a disk that hangs may stay there for ever
				h.cachedEngineSocket.CompareAndSwap(nil, &engineSocket{path: usualSocket})
			}
			return usualSocket, nil // such a disk keeps nobody from its engine
		}
	}
	s := h.cachedEngineSocket.Load()
	if s.problem != nil {
		return "", h.Fail(ErrIncomplete, s.problem.Code, s.problem.Text, s.problem.Remedy)
	}
	return s.path, nil
}

// knownSocket is EngineSocket without a look.
func (h *Host) knownSocket() string {
	if s := h.cachedEngineSocket.Load(); s != nil && s.path != "" {
		return s.path
	}
	return usualSocket
}

// asksEngine begins a script that along.sh is a part of: it tells where the engine listens.
func (h *Host) asksEngine() string { return "engine=" + scripts.Quote(h.knownSocket()) + "\n" }

// socket is where the engine's API listens: by its words, its configuration and its socket
// unit. Where these don't tell, it is the usual place.
func (s startedBy) socket(read readConfig) (at string, problem *state.Problem) {
	if s.ofAUser() {
		return "", &state.Problem{Code: diag.EngineUnanswered, Text: s.ofAUserWords(), Remedy: ofAUserRemedy}
	}
	var all, paths []string
	for _, host := range s.hosts(read) {
		kind, at, _ := strings.Cut(strings.TrimSpace(host), "://")
		switch {
		case kind == "" || kind == "unix" && at == "" || kind == "fd" && len(s.listens) == 0:
			return usualSocket, nil
		case kind == "fd":
			all, paths = append(all, s.listens...), append(paths, s.listens...)
		case kind == "unix":
			all, paths = append(all, at), append(paths, at)
		default:
			all = append(all, host)
		}
	}
	paths = slices.DeleteFunc(paths, func(at string) bool { return !path.IsAbs(at) })
	for i, at := range paths {
		if paths[i] = path.Clean(at); paths[i] == usualSocket || paths[i] == "/var"+usualSocket {
			return usualSocket, nil
		}
	}
	if len(paths) == 0 {
		return "", &state.Problem{Code: diag.EngineUnanswered,
			Text: fmt.Sprintf("it listens only on %s, but requeen needs a Unix socket", words.List(all)),
			Remedy: "Make the engine listen on unix:///run/docker.sock too, " +
				"with another -H in its unit or an entry in \"hosts\" of its daemon.json. Then restart the engine."}
	}
	return paths[0], nil
}

// hosts are the places on which the engine is told to listen, "" for the usual one.
func (s startedBy) hosts(read readConfig) []string {
	words, why := s.words()
	if why != "" {
		return []string{""}
	}
	var list []string
	for i, word := range words {
		name, value, joined := strings.Cut(word, "=")
		switch {
		case name != "-H" && name != "--host":
			if value, short := strings.CutPrefix(word, "-H"); short {
				list = append(list, value)
			}
		case joined:
			list = append(list, value)
		case i+1 < len(words):
			list = append(list, words[i+1])
		}
	}
	if len(list) > 0 {
		return list // an engine that finds some in its configuration, too, does not start
	}
	_, config := placeFlags(words)
	text, _ := s.configuration(config, read)
	var c struct {
		Hosts []string `json:"hosts"`
	}
	if json.Unmarshal([]byte(strings.TrimPrefix(text, "\uFEFF")), &c) != nil || len(c.Hosts) == 0 {
		return []string{""}
	}
	return c.Hosts
}

// ofAUser tells whether the engine that is there is a user's own, and systemd runs none.
func (s startedBy) ofAUser() bool { return s.rootless != "" && (s.unit == "" || s.off) }

func (s startedBy) ofAUserWords() string {
	return fmt.Sprintf("the host runs a rootless engine (%s), and %s is not running", s.rootless,
		cmp.Or(s.unit, "docker.service"))
}

const ofAUserRemedy = "requeen needs an engine that systemd runs as root. Run this node's engine that way, " +
	"and set engine { service } if its unit is not docker.service. Or remove the node from the configuration."
