package words

import (
	"cmp"
	"strings"
	"unicode"

	"github.com/agext/levenshtein"
)

// DidYouMean returns the remedy for a name that is not known. It offers the nearest known one before the other advice.
func DidYouMean(name string, known []string, otherwise string) string {
	meant := Nearest(name, known)
	if meant == "" {
		return otherwise
	}
	return "Did you mean " + Argument(meant) + "? If not, " + strings.ToLower(otherwise[:1]) + otherwise[1:]
}

// OneOf is DidYouMean with a list of the known names.
func OneOf(name string, known []string) string {
	return DidYouMean(name, known, "use one of "+Choices(known))
}

// Nearest returns the known name that was probably meant, or "" if each is an altogether different word.
func Nearest(name string, known []string) (nearest string) {
	var leastCost, leastEdits int
	for _, other := range known {
		cost, isNear := difference(strings.ToLower(name), strings.ToLower(other))
		if !isNear {
			continue
		}
		edits := levenshtein.Distance(name, other, nil)
		if nearest == "" || cmp.Or(cost-leastCost, edits-leastEdits, strings.Compare(other, nearest)) < 0 {
			nearest, leastCost, leastEdits = other, cost, edits
		}
	}
	return nearest
}

// What makes one name less likely to be meant than another.
const (
	costOfWords = 1 // volume.uploads for volume.shop_uploads
	costOfKind  = 2 // service.shop for stack.shop
	costOfEdit  = 4
	costOfPiece = 9 // volume.load for volume.uploads
)

// difference compares two names of the form [KIND.]NAME[@NODE]. A shared kind or directory does not make them alike.
func difference(typed, known string) (cost int, isNear bool) {
	typedKind, typed := splitName(typed)
	knownKind, known := splitName(known)
	shared := strings.LastIndexByte(typed[:commonLength(typed, known)], '/') + 1
	typed, known = typed[shared:], known[shared:]
	consider := func(c int, fits bool) {
		if fits && (!isNear || c < cost) {
			cost, isNear = c, true
		}
	}
	edits, isTypo := typo(typed, known)
	consider(edits*costOfEdit, isTypo)
	for _, end := range endings(known) {
		edits, isTypo = typo(typed, end)
		consider(edits*costOfEdit+costOfWords, isTypo)
	}
	for _, end := range endings(typed) {
		consider(costOfWords, end == known)
	}
	rest, begins := strings.CutPrefix(known, typed)
	consider(costOfWords, begins && typed != "" && strings.IndexAny(rest, separators) == 0)
	consider(costOfPiece, typedKind == knownKind && len(typed) > 1 && strings.Contains(known, typed))
	if typedKind != knownKind {
		cost += costOfKind
	}
	return cost, isNear
}

// splitName returns the kind of a name, if it has one, and the name without kind and node.
func splitName(text string) (kind, name string) {
	text, _, _ = strings.Cut(text, "@")
	if kind, name, hasKind := strings.Cut(text, "."); hasKind && strings.TrimFunc(kind, unicode.IsLetter) == "" {
		return kind, name
	}
	return "", text
}

func commonLength(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// separators divide the words of a name.
const separators = "_-./:"

// endings returns what is left of a name after each separator.
func endings(name string) (list []string) {
	for i, r := range name {
		if strings.ContainsRune(separators, r) {
			list = append(list, name[i+1:])
		}
	}
	return list
}

// typo returns the edits between two words, and whether they are at most two, or 40 % of the letters.
func typo(a, b string) (edits int, isTypo bool) {
	edits = levenshtein.Distance(a, b, nil)
	return edits, edits < min(len(a), len(b)) && (edits <= 2 || edits*10 <= max(len(a), len(b))*4)
}
