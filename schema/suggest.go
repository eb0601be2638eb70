package schema

import (
	"fmt"

	"github.com/agext/levenshtein"

	"github.com/requeen/requeen/internal/base/words"
)

// suggest is the remedy for a name that is not known.
func suggest(name string, known []string) string {
	if n := words.NearestSimilarName(name, known); n != "" {
		text := fmt.Sprintf("Did you mean %q?", n)
		if levenshtein.Distance(name, n, nil)*2 >= len(name) && len(known) > 1 {
			text += " Valid here: " + words.Few(known, 12) + "."
		}
		return text
	}
	if len(known) == 0 {
		return "Remove it."
	}
	return "Valid here: " + words.Few(known, 12) + "."
}
