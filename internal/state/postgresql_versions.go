package state

import (
	"path"
	"regexp"
	"strconv"
)

var (
	// versionedProgramPattern matches the directories in which Debian's and Red Hat's packages install a major version.
	versionedProgramPattern = regexp.MustCompile(`^/usr/(?:lib/postgresql/|pgsql-)(\d+)(?:\.\d+)?/bin/`)
	// versionedTagPattern matches an image's name and tag if the tag is known to have PostgreSQL's major version. Other
	// images may be tagged with a release number of their own.
	versionedTagPattern = regexp.MustCompile(
		`^(?:(?:postgres|postgresql|postgis):|[^:]+:(?:.*-)?pg)(9|[1-9]\d)(?:[.-]|$)`)
	// anyVersionImagePattern matches the images that also start on the files of older major versions.
	anyVersionImagePattern = regexp.MustCompile(`pgautoupgrade|spilo`)
)

// PostgreSQLMajorVersion returns the major version of a PostgreSQL server, or 0 if neither the path of its program nor
// the reference of its image shows it. Either may be "".
func PostgreSQLMajorVersion(program, image string) int {
	match := versionedProgramPattern.FindStringSubmatch(program)
	if match == nil {
		tag, _ := SplitImage(image)
		match = versionedTagPattern.FindStringSubmatch(path.Base(tag))
	}
	if match == nil {
		return 0
	}
	version, _ := strconv.Atoi(match[1])
	return version
}

// StartsOnOlderPostgreSQLFiles reports whether an image upgrades the files of an older major version, or includes that
// version's programs.
func StartsOnOlderPostgreSQLFiles(image string) bool {
	return anyVersionImagePattern.MatchString(image)
}
