package simulator

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// dumpSource is requeen's name for the dump of a database.
func (s *service) dumpSource() string { return "database." + s.name + "_dump" }

func dumpBlock(s *service) *regexp.Regexp {
	return regexp.MustCompile(`(?ms)^  database "` + s.name + `_dump" \{.*?^  \}\n`)
}

// declareDumps adds a database block for each database that is deployed by now, and may exclude their volumes.
func (r *Run) declareDumps(excludesFiles bool) {
	var volumes []string
	for _, s := range r.services {
		if s.kind == kindDatabase {
			block := fmt.Sprintf("  database \"%[1]s_dump\" {\n    service = %[1]q\n    kind    = \"postgresql\"\n  }\n", s.name)
			r.writeConfiguration(backupHeader.ReplaceAllString(r.configuration(), "$0"+block))
			volumes = append(volumes, strconv.Quote(s.source()))
			s.hasDump, s.hasOnlyDump = true, excludesFiles
		}
	}
	if excludesFiles {
		r.setApplications("{\n    exclude = [" + strings.Join(volumes, ", ") + "]\n  }")
	}
}

// stopDumping removes the block of a database that was removed on purpose.
func (r *Run) stopDumping(s *service) {
	if s.hasDump {
		r.writeConfiguration(dumpBlock(s).ReplaceAllString(r.configuration(), ""))
		s.hasDump = false
	}
	if s.hasOnlyDump {
		s.isExcluded, s.backedUp = true, nil
	}
}
