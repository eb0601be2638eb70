package database

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
)

// mostFiles limits how many files of a container are read in the search for a password.
const mostFiles = 32

// redisPasswords returns the passwords that a Redis server may have been started with, the likeliest first. Redis
// overwrites its process's command line and environment with its title, so the passwords are searched for in the
// container's command, variables, start scripts and configuration files.
func redisPasswords(c Container) []string {
	s := passwordSearch{
		Container:   c,
		variables:   map[string]string{},
		files:       map[string]string{},
		directories: []string{".", c.Directory},
	}
	for _, variable := range c.Env {
		name, value, _ := strings.Cut(variable, "=")
		s.variables[name] = value
	}
	s.add(s.variables["REDISCLI_AUTH"])
	s.scanArguments(c.Command)
	s.scanArguments(strings.Fields(c.Title))
	for _, argument := range c.Command {
		for _, word := range s.scanScript(argument) {
			if path.Ext(word) == ".sh" {
				s.scanScript(s.content(word))
			}
		}
	}
	for _, variable := range c.Env {
		name, value, _ := strings.Cut(variable, "=")
		s.scanVariable(name, value)
	}
	return s.passwords
}

// passwordSearch collects candidate passwords by reading the commands, scripts and configuration files that start a
// Redis server. It executes none of them.
type passwordSearch struct {
	Container
	variables   map[string]string // variables holds the container's variables, and those that its scripts set.
	files       map[string]string // files caches the content of the files that were read, by path.
	directories []string          // directories are those against which a relative path may resolve.
	configs     []string          // configs are the configuration files that were already scanned.
	passwords   []string
}

func (s *passwordSearch) add(password string) {
	if password != "" && !strings.ContainsRune(password, 0) && !slices.Contains(s.passwords, password) {
		s.passwords = append(s.passwords, password)
	}
}

// content returns the text of a file in the container, without trailing line breaks. It returns "" if the file can't be
// read, or if mostFiles other files were already read.
func (s *passwordSearch) content(file string) string {
	if _, isRead := s.files[file]; !isRead && file != "" && len(s.files) < mostFiles {
		s.files[file] = strings.TrimRight(s.ReadFile(file), "\n")
	}
	return s.files[file]
}

func (s *passwordSearch) scanArguments(words []string) {
	for i, word := range words {
		switch {
		case i > 0 && words[i-1] == "--requirepass":
			s.add(word)
		case i > 0 && words[i-1] == "cd":
			s.directories = append(s.directories, word)
		case path.Ext(word) == ".conf" && !strings.ContainsAny(word, " \t\n"):
			s.scanConfig(word)
		}
	}
}

var passwordVariable = regexp.MustCompile(`(?i)(REDIS|VALKEY).*(PASS|AUTH)`)

func (s *passwordSearch) scanVariable(name, value string) {
	switch {
	case passwordVariable.MatchString(name) && strings.HasSuffix(name, "_FILE"):
		s.add(s.content(value))
	case passwordVariable.MatchString(name):
		s.add(value)
	case strings.Contains(value, "--requirepass") || path.Ext(value) == ".conf":
		s.scanArguments(strings.Fields(value)) // An entrypoint that only splits the value keeps its quotes.
		s.scanScript(value)
	}
}

var configLine = regexp.MustCompile(`(?im)^[ \t]*(requirepass|include)[ \t]+(?:"((?:\\.|[^"\n])*)"|'(.*)'|(\S+))`)

func (s *passwordSearch) scanConfig(file string) {
	if slices.Contains(s.configs, file) {
		return
	}
	s.configs = append(s.configs, file)
	for _, dir := range s.directories {
		if path.IsAbs(file) {
			dir = "/"
		}
		for _, line := range configLine.FindAllStringSubmatch(s.content(path.Join(dir, file)), -1) {
			value := escaped.ReplaceAllString(line[2], "$1") + line[3] + line[4]
			if strings.EqualFold(line[1], "include") {
				s.scanConfig(value)
			} else {
				s.add(value)
			}
		}
	}
}

const substitutionPattern = `\$\([^)]*\)|` + "`[^`]*`"

var (
	escaped   = regexp.MustCompile(`\\(.)`)
	shellWord = regexp.MustCompile(`#.*|(?:'[^']*'|"(?:` + substitutionPattern + `|\\.|[^"])*"|` +
		substitutionPattern + `|\\.|[^\s;&|()<>'"\\])+`)
	shellPart  = regexp.MustCompile(substitutionPattern + `|\$\{[^}]*\}|\$\w+|\\[$"\\` + "`]|(?s:.)")
	assignment = regexp.MustCompile(`(?s)^(\w+)=(.*)`)
	reference  = regexp.MustCompile(`^\$\{?(\w+)(?::?[-=](.*)\})?`)
	fileOutput = regexp.MustCompile("^(?:\\$\\(|`)\\s*(?:cat\\s|<)\\s*(\\S+?)(?:\\s.*)?[)`]$")
)

// scanScript searches the text of a shell script for passwords, and returns the script's expanded words. It applies
// variable assignments, but does not evaluate conditions.
func (s *passwordSearch) scanScript(text string) (words []string) {
	for _, word := range shellWord.FindAllString(text, -1) {
		if set := assignment.FindStringSubmatch(word); set != nil {
			s.variables[set[1]] = cmp.Or(s.expand(set[2]), s.variables[set[1]])
		} else if word[0] != '#' {
			words = append(words, s.expand(word))
		}
	}
	s.scanArguments(words)
	return words
}

// expand returns a shell word with its quotes removed, and with variables and $(cat FILE) replaced by their values.
func (s *passwordSearch) expand(word string) string {
	var out strings.Builder
	for isQuoted := false; word != ""; {
		part := shellPart.FindString(word)
		word = word[len(part):]
		variable := reference.FindStringSubmatch(part)
		file := fileOutput.FindStringSubmatch(part)
		switch {
		case part == `"`:
			isQuoted = !isQuoted
		case part == "'" && !isQuoted:
			part, word, _ = strings.Cut(word, "'")
			out.WriteString(part)
		case variable != nil:
			out.WriteString(cmp.Or(s.variables[variable[1]], s.expand(variable[2])))
		case file != nil:
			out.WriteString(s.content(s.expand(file[1])))
		case len(part) == 2 && part[0] == '\\':
			out.WriteString(part[1:])
		default:
			out.WriteString(part)
		}
	}
	return out.String()
}
