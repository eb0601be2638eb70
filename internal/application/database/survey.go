package database

import (
	"slices"
	"strings"
)

// OmittedDataCategory describes a category of data that a copy of a running server may lack, such as unlogged tables.
type OmittedDataCategory struct {
	// SurveyKeyword is the keyword that starts each line about this category in the survey's output.
	SurveyKeyword string
	// Description completes the sentence "It is copied without …".
	Description string
	// AppliesOnlyToBackupTool reports that only the kind's backup tool omits the data; a paused copy includes them.
	AppliesOnlyToBackupTool bool
}

// Survey describes the parts of a running server that its copy method does not capture, and the server's replication
// role.
type Survey struct {
	Lacks     []Lack
	Links     []Link // Links are the symbolic links in the data directory, which the kind's backup tool skips.
	Libraries string // Libraries lists the libraries that the server preloaded, separated by commas.
	Role      string // Role is Primary or Secondary, or "" if the server's files do not show the role.
	Timeline  int    // Timeline is the highest timeline for which a PostgreSQL server has a history file, or 0.
}

// Lack is a category of data that the copy of one particular server lacks. Names lists the affected objects, and is
// empty if they could not be determined.
type Lack struct {
	Words string
	Names []string
}

// Link is a symbolic link in a server's data directory. Path is relative to that directory.
type Link struct{ Path, Target string }

// CopyCoverageSurveyCommand returns the command whose output ParseSurvey parses. The kind must have Omissions, and the
// command must run as the server's user.
func (k Kind) CopyCoverageSurveyCommand(directory string) []string {
	return k.scriptCommand("survey", directory)
}

// ParseSurvey parses the output of a CopyCoverageSurveyCommand. The result lists only the omissions that apply to the given copy
// method.
func (k Kind) ParseSurvey(output, method string) (s Survey) {
	values := map[string][]string{}
	for line := range strings.Lines(output) {
		word, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		values[word] = append(values[word], value)
	}
	s.Libraries = strings.Join(values["libraries"], ",")
	s.Role = strings.Join(values["role"], "")
	for _, name := range values["history"] {
		s.Timeline = max(s.Timeline, timelineOfHistoryFile(name))
	}
	for _, o := range k.PossibleCopyOmissions {
		appliesToMethod := !o.AppliesOnlyToBackupTool || method == k.NativeBackupTool.ManifestMethodName
		if names := values[o.SurveyKeyword]; names != nil && appliesToMethod {
			names = slices.DeleteFunc(names, func(name string) bool { return name == "" })
			s.Lacks = append(s.Lacks, Lack{Words: o.Description, Names: names})
		}
	}
	for _, value := range values["link"] {
		if name, target, _ := strings.Cut(value, "\t"); target != "" {
			s.Links = append(s.Links, Link{Path: name, Target: target})
		}
	}
	return s
}

// DescribeOmissions returns a phrase that lists the categories of data that the copy lacks, without the names of objects. It
// returns "" if the copy lacks nothing.
func (s Survey) DescribeOmissions() string {
	var list []string
	for _, lack := range s.Lacks {
		list = append(list, lack.Words)
	}
	return strings.Join(list, " and ")
}
