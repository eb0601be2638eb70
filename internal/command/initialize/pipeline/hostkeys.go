package pipeline

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/schema"
)

// knownHostsFile is the name of the file with the host keys that jobs trust, in the configuration's directory.
const knownHostsFile = "known_hosts"

// sshTargets returns the SSH destinations of a configuration: the hosts of its nodes, and its SFTP servers.
func sshTargets(cfg *schema.Config) (targets []schema.Target) {
	for _, n := range slices.Concat(cfg.Nodes, cfg.Incoming) {
		if n.Connection.SSH.Host != "" {
			targets = append(targets, n.Connection.SSH)
		}
	}
	for _, r := range cfg.Repositories {
		if u, err := url.Parse(r.URL); err == nil && u.Scheme == "sftp" {
			port, _ := strconv.Atoi(u.Port())
			targets = append(targets, schema.Target{User: u.User.Username(), Host: u.Hostname(), Port: port})
		}
	}
	return targets
}

// sshSettings holds the output of ssh -G. The keys are the names of the options in lower case.
type sshSettings map[string]string

// resolveSSHSettings returns the settings that the user's SSH configuration has for a target. It makes no connection.
func resolveSSHSettings(ctx context.Context, target schema.Target) (sshSettings, error) {
	args := []string{"-G"}
	if config := os.Getenv("RQ_SSH_CONFIG"); config != "" {
		args = append(args, "-F", config)
	}
	if target.Port != 0 {
		args = append(args, "-p", strconv.Itoa(target.Port))
	}
	if target.User != "" {
		args = append(args, "-l", target.User)
	}
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "ssh", append(args, "--", target.Host)...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("can't read the SSH settings for %s: %w: %s",
			target.Host, err, strings.TrimSpace(stderr.String()))
	}
	settings := sshSettings{}
	for line := range strings.Lines(string(out)) {
		if name, value, _ := strings.Cut(strings.TrimSpace(line), " "); value != "none" {
			settings[name] = value
		}
	}
	return settings, nil
}

// knownHostsName returns the name under which ssh looks up the host's key in known_hosts files.
func (s sshSettings) knownHostsName() string {
	name := s["hostname"]
	if s["port"] != "22" {
		name = "[" + name + "]:" + s["port"]
	}
	return cmp.Or(s["hostkeyalias"], name)
}

// worksWithoutUserConfig reports whether a machine without the user's SSH configuration would make the same connection
// to target.
func (s sshSettings) worksWithoutUserConfig(target schema.Target) bool {
	isDirect := s["proxyjump"] == "" && s["proxycommand"] == "" && s["hostkeyalias"] == ""
	isSameAddress := strings.EqualFold(s["hostname"], target.Host) && s["port"] == strconv.Itoa(cmp.Or(target.Port, 22))
	return isDirect && isSameAddress && target.User != ""
}

// jumpHosts returns the hosts in the ProxyJump option. Jobs need their host keys too.
func (s sshSettings) jumpHosts() (targets []schema.Target) {
	for hop := range strings.SplitSeq(s["proxyjump"], ",") {
		if u, err := url.Parse("ssh://" + strings.TrimPrefix(hop, "ssh://")); err == nil && u.Host != "" {
			port, _ := strconv.Atoi(u.Port())
			targets = append(targets, schema.Target{User: u.User.Username(), Host: u.Hostname(), Port: port})
		}
	}
	return targets
}

// findKnownHostsLines returns the lines for a host in known_hosts files, with the plain name in place of a hash or a
// pattern.
func findKnownHostsLines(ctx context.Context, name string, files ...string) (entries []string) {
	for _, file := range files {
		if rest, isInHome := strings.CutPrefix(file, "~/"); isInHome {
			file = os.Getenv("HOME") + "/" + rest
		}
		// It fails if the file has no entry.
		out, _ := exec.CommandContext(ctx, "ssh-keygen", "-F", name, "-f", file).Output()
		for line := range strings.Lines(string(out)) {
			fields, marker := strings.Fields(line), ""
			if strings.HasPrefix(line, "@") {
				fields, marker = fields[1:], fields[0]+" "
			}
			if len(fields) >= 3 && !strings.HasPrefix(line, "#") {
				entries = append(entries, marker+name+" "+fields[1]+" "+fields[2]+"\n")
			}
		}
	}
	return entries
}

// hostKeyMergeResult is the result of merging the host keys that the user trusts into knownHostsFile.
type hostKeyMergeResult struct {
	// fileContent is the new content of knownHostsFile.
	fileContent string
	// hostsWithoutKey lists the hosts for which no key is known.
	hostsWithoutKey []string
	// hostsWithChangedKey lists the hosts for which the user trusts none of the keys in the file, but another one.
	hostsWithChangedKey []string
	// hostsNeedingUserConfig lists the hosts whose connection depends on the user's SSH configuration.
	hostsNeedingUserConfig []string
}

// mergeUserTrustedHostKeys adds the host keys that the user's SSH client trusts to those in file, without writing the file. It
// never fetches a key from the network. It replaces no key, because the user's own entry may be the outdated one.
func mergeUserTrustedHostKeys(ctx context.Context, targets []schema.Target, file string) (keys hostKeyMergeResult, err error) {
	if keys.fileContent, err = readFileOrEmpty(file); err != nil {
		return keys, err
	}
	if keys.fileContent != "" && !strings.HasSuffix(keys.fileContent, "\n") {
		keys.fileContent += "\n"
	}
	seen := map[string]bool{}
	for ; len(targets) > 0; targets = targets[1:] {
		target := targets[0]
		settings, err := resolveSSHSettings(ctx, target)
		if err != nil {
			return keys, err
		}
		if !settings.worksWithoutUserConfig(target) && !slices.Contains(keys.hostsNeedingUserConfig, target.Host) {
			keys.hostsNeedingUserConfig = append(keys.hostsNeedingUserConfig, target.Host)
		}
		name := settings.knownHostsName()
		if seen[name] {
			continue
		}
		seen[name] = true
		targets = append(targets, settings.jumpHosts()...)
		committed := findKnownHostsLines(ctx, name, file)
		trustedFiles := strings.Fields(settings["userknownhostsfile"] + " " + settings["globalknownhostsfile"])
		trusted := findKnownHostsLines(ctx, name, trustedFiles...)
		isCommitted := func(entry string) bool { return slices.Contains(committed, entry) }
		switch {
		case len(committed) == 0 && len(trusted) == 0:
			keys.hostsWithoutKey = append(keys.hostsWithoutKey, target.Host)
		case len(committed) == 0:
			keys.fileContent += strings.Join(trusted, "")
		case len(trusted) > 0 && !slices.ContainsFunc(trusted, isCommitted):
			keys.hostsWithChangedKey = append(keys.hostsWithChangedKey, name)
		}
	}
	return keys, ctx.Err()
}
