package database

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
)

// maxFilesToRead limits how many files of a container are read in the search for a password.
const maxFilesToRead = 32

// candidateRedisPasswords returns the passwords that a Redis server may have been started with, the likeliest first.
// Redis overwrites its process's command line and environment with its title, so the passwords are searched for in the
// container's command, variables, start scripts and configuration files.
func candidateRedisPasswords(c ServerContainerInfo) []string {
	s := passwordSearch{
		ServerContainerInfo: c,
		variables:           map[string]string{},
		fileContentsByPath:  map[string]string{},
		workingDirectories:  []string{".", c.DataDirectory},
	}
	for _, variable := range c.Env {
		name, value, _ := strings.Cut(variable, "=")
		s.variables[name] = value
	}
	s.addPassword(s.variables["REDISCLI_AUTH"])
	s.scanArguments(c.Command)
	s.scanArguments(strings.Fields(c.ProcessTitle))
	for _, argument := range c.Command {
		for _, word := range s.scanScript(argument) {
			if path.Ext(word) == ".sh" {
				s.scanScript(s.readFileCached(word))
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
	ServerContainerInfo
	variables          map[string]string // variables holds the container's variables, and those that its scripts set.
	fileContentsByPath map[string]string // fileContentsByPath caches the content of the files that were read, by path.
	// workingDirectories are the directories against which a relative path may resolve.
	workingDirectories []string
	scannedConfigs     []string // scannedConfigs are the configuration files that were already scanned.
	passwords          []string
}

func (s *passwordSearch) addPassword(password string) {
	if password != "" && !strings.ContainsRune(password, 0) && !slices.Contains(s.passwords, password) {
		s.passwords = append(s.passwords, password)
	}
}

// readFileCached returns the text of a file in the container, without trailing line breaks. It returns "" if the file
// can't be read, or if maxFilesToRead other files were already read.
func (s *passwordSearch) readFileCached(file string) string {
	if _, isRead := s.fileContentsByPath[file]; !isRead && file != "" && len(s.fileContentsByPath) < maxFilesToRead {
		s.fileContentsByPath[file] = strings.TrimRight(s.ReadFile(file), "\n")
	}
	return s.fileContentsByPath[file]
}

func (s *passwordSearch) scanArguments(words []string) {
	for i, word := range words {
		switch {
		case i > 0 && words[i-1] == "--requirepass":
			s.addPassword(word)
		case i > 0 && words[i-1] == "cd":
			s.workingDirectories = append(s.workingDirectories, word)
		case path.Ext(word) == ".conf" && !strings.ContainsAny(word, " \t\n"):
			s.scanConfig(word)
		}
	}
}

var passwordVariablePattern = regexp.MustCompile(`(?i)(REDIS|VALKEY).*(PASS|AUTH)`)

func (s *passwordSearch) scanVariable(name, value string) {
	switch {
	case passwordVariablePattern.MatchString(name) && strings.HasSuffix(name, "_FILE"):
		s.addPassword(s.readFileCached(value))
	case passwordVariablePattern.MatchString(name):
		s.addPassword(value)
	case strings.Contains(value, "--requirepass") || path.Ext(value) == ".conf":
		s.scanArguments(strings.Fields(value)) // An entrypoint that only splits the value keeps its quotes.
		s.scanScript(value)
	}
}

var configDirectivePattern = regexp.MustCompile(`(?im)^[ \t]*(requirepass|include)[ \t]+(?:"((?:\\.|[^"\n])*)"|'(.*)'|(\S+))`)

func (s *passwordSearch) scanConfig(file string) {
	if slices.Contains(s.scannedConfigs, file) {
		return
	}
	s.scannedConfigs = append(s.scannedConfigs, file)
	for _, dir := range s.workingDirectories {
		if path.IsAbs(file) {
			dir = "/"
		}
		for _, line := range configDirectivePattern.FindAllStringSubmatch(s.readFileCached(path.Join(dir, file)), -1) {
			value := backslashEscapePattern.ReplaceAllString(line[2], "$1") + line[3] + line[4]
			if strings.EqualFold(line[1], "include") {
				s.scanConfig(value)
			} else {
				s.addPassword(value)
			}
		}
	}
}

const commandSubstitutionPattern = `\$\([^)]*\)|` + "`[^`]*`"

var (
	backslashEscapePattern = regexp.MustCompile(`\\(.)`)
	shellWordPattern       = regexp.MustCompile(`#.*|(?:'[^']*'|"(?:` + commandSubstitutionPattern + `|\\.|[^"])*"|` +
		commandSubstitutionPattern + `|\\.|[^\s;&|()<>'"\\])+`)
	shellWordPartPattern     = regexp.MustCompile(commandSubstitutionPattern + `|\$\{[^}]*\}|\$\w+|\\[$"\\` + "`]|(?s:.)")
	assignmentPattern        = regexp.MustCompile(`(?s)^(\w+)=(.*)`)
	variableReferencePattern = regexp.MustCompile(`^\$\{?(\w+)(?::?[-=](.*)\})?`)
	catSubstitutionPattern   = regexp.MustCompile("^(?:\\$\\(|`)\\s*(?:cat\\s|<)\\s*(\\S+?)(?:\\s.*)?[)`]$")
)

// scanScript searches the text of a shell script for passwords, and returns the script's expanded words. It applies
// variable assignments, but does not evaluate conditions.
func (s *passwordSearch) scanScript(text string) (words []string) {
	for _, word := range shellWordPattern.FindAllString(text, -1) {
		if set := assignmentPattern.FindStringSubmatch(word); set != nil {
			s.variables[set[1]] = cmp.Or(s.expandShellWord(set[2]), s.variables[set[1]])
		} else if word[0] != '#' {
			words = append(words, s.expandShellWord(word))
		}
	}
	s.scanArguments(words)
	return words
}

// expandShellWord returns a shell word with its quotes removed, and with variables and $(cat FILE) replaced by their
// values.
func (s *passwordSearch) expandShellWord(word string) string {
	var out strings.Builder
	for isQuoted := false; word != ""; {
		part := shellWordPartPattern.FindString(word)
		word = word[len(part):]
		variable := variableReferencePattern.FindStringSubmatch(part)
		file := catSubstitutionPattern.FindStringSubmatch(part)
		switch {
		case part == `"`:
			isQuoted = !isQuoted
		case part == "'" && !isQuoted:
			part, word, _ = strings.Cut(word, "'")
			out.WriteString(part)
		case variable != nil:
			out.WriteString(cmp.Or(s.variables[variable[1]], s.expandShellWord(variable[2])))
		case file != nil:
			out.WriteString(s.readFileCached(s.expandShellWord(file[1])))
		case len(part) == 2 && part[0] == '\\':
			out.WriteString(part[1:])
		default:
			out.WriteString(part)
		}
	}
	return out.String()
}
