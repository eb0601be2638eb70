package database

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
)

// mostFiles is how many files of a container are read in search of a password.
const mostFiles = 32

// redisPasswords returns the passwords that a server may have been given, the likeliest first. Redis overwrites the
// command line and the environment of its process with its title, so they are found in what has started it.
func redisPasswords(c Container) []string {
	s := passwordSearch{Container: c, variables: map[string]string{}, files: map[string]string{}, directories: []string{".", c.Directory}}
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

// passwordSearch follows the start of a server. It runs nothing.
type passwordSearch struct {
	Container
	variables   map[string]string // of the container, and those that its scripts set
	files       map[string]string // that were read
	directories []string          // in which a relative path may begin
	configs     []string          // that were scanned
	passwords   []string
}

func (s *passwordSearch) add(password string) {
	if password != "" && !strings.ContainsRune(password, 0) && !slices.Contains(s.passwords, password) {
		s.passwords = append(s.passwords, password)
	}
}

// content returns a file's text without its last line breaks, "" where there is none.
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
		s.scanArguments(strings.Fields(value)) // an entrypoint that only splits it keeps the quotes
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
			if value := escaped.ReplaceAllString(line[2], "$1") + line[3] + line[4]; strings.EqualFold(line[1], "include") {
				s.scanConfig(value)
			} else {
				s.add(value)
			}
		}
	}
}

const substitutionPattern = `\$\([^)]*\)|` + "`[^`]*`"

var (
	escaped    = regexp.MustCompile(`\\(.)`)
	shellWord  = regexp.MustCompile(`#.*|(?:'[^']*'|"(?:` + substitutionPattern + `|\\.|[^"])*"|` + substitutionPattern + `|\\.|[^\s;&|()<>'"\\])+`)
	shellPart  = regexp.MustCompile(substitutionPattern + `|\$\{[^}]*\}|\$\w+|\\[$"\\` + "`]|(?s:.)")
	assignment = regexp.MustCompile(`(?s)^(\w+)=(.*)`)
	reference  = regexp.MustCompile(`^\$\{?(\w+)(?::?[-=](.*)\})?`)
	fileOutput = regexp.MustCompile("^(?:\\$\\(|`)\\s*(?:cat\\s|<)\\s*(\\S+?)(?:\\s.*)?[)`]$")
)

// scanScript scans the text of a shell script, and returns its words. It follows assignments, but no conditions.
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

// expand returns a word without its quotes, and with the values of variables and of $(cat FILE).
func (s *passwordSearch) expand(word string) string {
	var out strings.Builder
	for isQuoted := false; word != ""; {
		part := shellPart.FindString(word)
		word = word[len(part):]
		variable, file := reference.FindStringSubmatch(part), fileOutput.FindStringSubmatch(part)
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
