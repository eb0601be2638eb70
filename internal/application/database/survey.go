package database

import (
	"slices"
	"strings"
)

// Omission is a class of things that a copy of a running server lacks.
type Omission struct {
	Word     string // begins the line that the script prints for each
	Words    string // the end of the sentence "It is copied without …"
	IsOfTool bool   // a copy in a pause has them
}

// Survey is what a server has beside that which its method copies.
type Survey struct {
	Lacks     []Lack
	Links     []Link // in its data directory, which its Tool skips
	Libraries string // that it has loaded at its start
	Role      string // Primary or Secondary, "" where its files do not show that
}

// Lack is an Omission that applies to a server. Names is empty where they could not be found out.
type Lack struct {
	Words string
	Names []string
}

// Link is a symbolic link. Path is relative to the data directory.
type Link struct{ Path, Target string }

// SurveyCommand prints what ParseSurvey reads. It is for a kind with Omissions, and runs as the server's user.
func (k Kind) SurveyCommand(directory string) []string { return k.command("survey", directory) }

// ParseSurvey returns what the output of a SurveyCommand means for a copy by the method.
func (k Kind) ParseSurvey(output, method string) (s Survey) {
	values := map[string][]string{}
	for line := range strings.Lines(output) {
		word, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		values[word] = append(values[word], value)
	}
	s.Libraries, s.Role = strings.Join(values["libraries"], ","), strings.Join(values["role"], "")
	for _, o := range k.Omissions {
		if names := values[o.Word]; names != nil && (!o.IsOfTool || method == k.Tool.Method) {
			s.Lacks = append(s.Lacks, Lack{Words: o.Words, Names: slices.DeleteFunc(names, func(name string) bool { return name == "" })})
		}
	}
	for _, value := range values["link"] {
		if name, target, _ := strings.Cut(value, "\t"); target != "" {
			s.Links = append(s.Links, Link{Path: name, Target: target})
		}
	}
	return s
}

// Words returns all that the copy lacks, without names. It is "" for nothing.
func (s Survey) Words() string {
	var list []string
	for _, lack := range s.Lacks {
		list = append(list, lack.Words)
	}
	return strings.Join(list, " and ")
}
