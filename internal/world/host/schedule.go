package host

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/host/systemd"
)

// Schedule is what makes a backup on a host by itself. What of it is secret goes to
// the host on standard input, into a directory of root's alone.
type Schedule struct {
	Cluster, Backup string // the labels of the blocks
	MachineID       string
	Token           uint64
	Declared        string            // the plan's digest of what is declared
	Version         string            // of the program
	StoresIn        string            // the location of the repository in which its runs make backups
	Protection      *state.Protection // of its backup block
	Config          map[string][]byte // the configuration's files, by their names
	Values          map[string][]byte // by the name of the variable or flag
	Keep            []string          // names of values that stay as they are there
	SignKeys        map[string][]byte // by the repository's label
	Helpers         []byte            // as UploadHelpersForPlatforms returns them
	Units           systemd.ScheduleUnits
	Rehearsal       *Rehearsal // that it has to pass; nil for none
}

var scheduleLabel = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)

func (s Schedule) name() string { return systemd.ScheduleName(s.Cluster, s.Backup) }

func (s Schedule) validate() error {
	for _, label := range append(slices.Collect(maps.Keys(s.SignKeys)), s.Cluster, s.Backup, s.Units.Flags.Node) {
		if !scheduleLabel.MatchString(label) {
			return fmt.Errorf("host: %q can't be part of a unit's or a file's name", label)
		}
	}
	for name := range s.Config {
		if !path.IsAbs(name) && path.Clean(name) == name && name != ".." && !strings.HasPrefix(name, "../") && !strings.ContainsAny(name, "\n\r\x00\\") {
			continue
		}
		return fmt.Errorf("host: a configuration file called %q can't be put on a host", name)
	}
	for _, name := range slices.Concat(slices.Collect(maps.Keys(s.Values)), s.Keep) {
		if !scheduleLabel.MatchString(name) {
			return fmt.Errorf("host: %q can't be the name of a value", name)
		}
	}
	return checkToken(s.Token)
}

// Print tells a value apart without telling it: a salt, and the value's HMAC under it.
// A salt of its own keeps a print from being looked up.
func Print(value []byte) (string, error) {
	salt := make([]byte, 16)
	if _, err := rand.Read(salt); err != nil {
		return "", err
	}
	return printWith(salt, value), nil
}

func printWith(salt, value []byte) string {
	mac := hmac.New(sha256.New, salt)
	mac.Write(value)
	return hex.EncodeToString(salt) + " " + hex.EncodeToString(mac.Sum(nil))
}

// Printed tells whether a print is the value's.
func Printed(print string, value []byte) bool {
	text, _, _ := strings.Cut(print, " ")
	salt, err := hex.DecodeString(text)
	return err == nil && len(salt) > 0 && hmac.Equal([]byte(printWith(salt, value)), []byte(print))
}

// SignKeyValue is what the sign_key of a repository is called among the prints. No name
// of another value begins so.
func SignKeyValue(repository string) string { return "sign_key." + repository }

// archive is the tar stream of what is put there; its last file tells that it is whole.
func (s Schedule) archive(dir string) ([]byte, error) {
	files := s.Units.Files(systemd.Job{Cluster: s.Cluster, Backup: s.Backup, Dir: dir})
	files["meta"] = fmt.Appendf(nil, "declared=%s\nversion=%s\ntextfile=%s\nstores_in=%s\n", s.Declared, s.Version, s.Units.Flags.Textfile, s.StoresIn)
	protection, err := json.Marshal(s.Protection)
	if err != nil {
		return nil, err
	}
	files["meta"] = fmt.Appendf(files["meta"], "protection=%s\nmachine=%s\n", protection, state.MachineMark(s.MachineID))
	if len(s.Helpers) > 0 {
		files["helpers"] = s.Helpers
	}
	for name, text := range s.Config {
		files["config/"+name] = text
	}
	var prints strings.Builder
	printed := func(name string, value []byte) error {
		p, err := Print(value)
		prints.WriteString(name + " " + p + "\n")
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(s.Values)) {
		files["values/"+name] = s.Values[name]
		if err := printed(name, s.Values[name]); err != nil {
			return nil, err
		}
	}
	for _, repository := range slices.Sorted(maps.Keys(s.SignKeys)) {
		files["keys/"+repository] = s.SignKeys[repository]
		if err := printed(SignKeyValue(repository), s.SignKeys[repository]); err != nil {
			return nil, err
		}
	}
	paths := slices.Sorted(maps.Keys(files))
	files["prints"] = []byte(prints.String())
	files["paths"] = []byte(strings.Join(paths, "\n") + "\n")
	if s.Rehearsal != nil {
		files[preflightMarkerFileName] = s.Rehearsal.pendingMarkerContent()
	}
	var b bytes.Buffer
	t := tar.NewWriter(&b)
	for _, d := range directories(paths) {
		if err := t.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: d + "/", Mode: 0o700}); err != nil {
			return nil, err
		}
	}
	for _, name := range append(slices.Sorted(maps.Keys(files)), "complete") {
		if err := t.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: 0o600, Size: int64(len(files[name]))}); err != nil {
			return nil, err
		}
		if _, err := t.Write(files[name]); err != nil {
			return nil, err
		}
	}
	return b.Bytes(), t.Close()
}

// directories are those of the paths, and those that a run expects, each before what is
// in it.
func directories(paths []string) []string {
	seen := map[string]bool{"config": true, "values": true, "keys": true}
	for _, p := range paths {
		for d := path.Dir(p); d != "."; d = path.Dir(d) {
			seen[d] = true
		}
	}
	return slices.Sorted(maps.Keys(seen))
}

// PutSchedule puts a schedule on the host, with this program, and starts its timer. One
// that is there is replaced. It may be called again.
func (h *Host) PutSchedule(ctx context.Context, s Schedule) error {
	return h.uploadSchedule(ctx, s, "")
}

// uploadSchedule installs a schedule, or only leaves its files in a subdirectory such as trialDirectory.
func (h *Host) uploadSchedule(ctx context.Context, s Schedule, subdirectory string) error {
	if err := s.validate(); err != nil {
		return err
	}
	program, err := h.ensureWholeProgram(ctx)
	if err != nil {
		return err
	}
	if s.Units.At != "" {
		zone, err := h.zone(ctx, s.Units.TimeZone)
		if err != nil {
			return err
		}
		s.Units.PassedOver = systemd.PassedOver(s.Units.At, zone, time.Now())
	}
	archive, err := s.archive(h.pool.stateDir() + "/schedules/" + s.name() + subdirectory)
	if err != nil {
		return err
	}
	args := []string{h.pool.stateDir(), s.name(), s.Cluster, strconv.FormatUint(s.Token, 10), s.MachineID, program.path, subdirectory}
	return h.refused(h.Run(ctx, ssh.Command{Script: scripts.InstallSchedule, Args: append(args, s.Keep...), Stdin: bytes.NewReader(archive), Root: true}))
}

// TakeSchedule takes a schedule away. A run that is under way is asked to end, which
// brings back first what it has stopped. It may be called again.
func (h *Host) TakeSchedule(ctx context.Context, cluster, backup, machineID string, token uint64) error {
	if !scheduleLabel.MatchString(cluster) || !scheduleLabel.MatchString(backup) {
		return errors.New("host: the schedule has no block labels")
	}
	args := []string{h.pool.stateDir(), systemd.ScheduleName(cluster, backup), cluster, strconv.FormatUint(token, 10), machineID}
	return h.refused(h.Run(ctx, ssh.Command{Script: scripts.RemoveSchedule, Args: args, Root: true}))
}

// ReadScheduleMachine returns the mark of the machine on which the schedule with the files in dir was installed, or "".
func ReadScheduleMachine(dir string) string {
	meta, _ := os.ReadFile(filepath.Join(dir, "meta")) // A probe reports a missing file.
	_, rest, _ := strings.Cut(string(meta), "\nmachine=")
	mark, _, _ := strings.Cut(rest, "\n")
	return mark
}

// parseSchedules reads the lines that list_schedules has printed on the host with the given machine ID.
func parseSchedules(lines []string, machineID string, now time.Time) []state.HostSchedule {
	var list []state.HostSchedule
	var calendar []string // of the current schedule's timer
	for _, line := range lines {
		key, value, _ := strings.Cut(line, "=")
		if key == "schedule" {
			cluster, backup, _ := strings.Cut(value, ":")
			list = append(list, state.HostSchedule{Cluster: cluster, Backup: backup})
			calendar = nil
			continue
		}
		if len(list) == 0 {
			continue
		}
		s := &list[len(list)-1]
		switch strings.TrimPrefix(key, "schedule.") {
		case "declared":
			s.Declared = value
		case "version":
			s.Version = value
		case "stores_in":
			s.StoresIn = value
		case "protection":
			s.Protection = parseScheduleBackupSettings(value)
		case "damage":
			s.Damage = cmp.Or(s.Damage, strings.TrimSpace(value))
		case "machine":
			if value != state.MachineMark(machineID) {
				s.Damage = "it was installed under another machine ID, so it makes no backups"
			}
		case "textfile_problem":
			s.TextfileProblem = value
		case "timer":
			s.Timer = value
		case "calendar":
			calendar = append(calendar, value)
		case "host_zone":
			if zone, err := decodeZone(value); err == nil {
				s.SkippedDay = systemd.SkippedDay(calendar, zone, now)
			}
		case "service":
			s.Running = value == "activating" || value == "active" || value == "deactivating"
		case "helper":
			s.Helpers = append(s.Helpers, "linux/"+value)
		case "rehearsal":
			s.Rehearsal, s.Untried = parsePreflightVerdict(value)
		case "seen":
			s.Seen = append(s.Seen, value)
		case "last":
			s.Last = scheduledRun(value)
		case "safety":
			if json.Unmarshal([]byte(value), &s.Safety) != nil {
				s.Safety = nil
			}
		case "value":
			if state.IsCredential(value) {
				s.Credentials = lists.SortedUnique(append(s.Credentials, value))
			}
		case "print":
			name, print, _ := strings.Cut(value, " ")
			if s.Prints == nil {
				s.Prints = map[string]string{}
			}
			s.Prints[name] = print
		}
	}
	slices.SortFunc(list, func(a, b state.HostSchedule) int {
		return strings.Compare(systemd.ScheduleName(a.Cluster, a.Backup), systemd.ScheduleName(b.Cluster, b.Backup))
	})
	return list
}

// decodeZone parses a time zone file that is encoded in base64.
func decodeZone(encoded string) (*time.Location, error) {
	data, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return nil, err
	}
	return time.LoadLocationFromTZData("host", data)
}

// zone is the time zone of a schedule: its own, or the host's.
func (h *Host) zone(ctx context.Context, name string) (*time.Location, error) {
	if name != "" {
		return time.LoadLocation(name)
	}
	data, err := h.Output(ctx, ssh.Command{Script: `file=${zone_file:-/etc/localtime}; [ ! -e "$file" ] || cat "$file"`})
	if err != nil || data == "" {
		return time.UTC, err
	}
	zone, err := time.LoadLocationFromTZData("host", []byte(data))
	if err != nil {
		return nil, fmt.Errorf("the host's time zone can't be read from /etc/localtime: %w", err)
	}
	return zone, nil
}

// scheduledRun reads what a run left of itself; nil where that can't be read.
func scheduledRun(text string) *state.ScheduledRun {
	run := new(state.ScheduledRun)
	if json.Unmarshal([]byte(text), run) != nil {
		return nil
	}
	return run
}
