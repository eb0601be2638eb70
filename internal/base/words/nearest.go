package words

import (
	"cmp"
	"strings"
	"unicode"

	"github.com/agext/levenshtein"
)

// DidYouMean returns the remedy for an unknown name. If a known name is similar, the remedy suggests it before the
// advice in otherwise; if not, the remedy is just otherwise.
func DidYouMean(name string, known []string, otherwise string) string {
	meant := NearestSimilarName(name, known)
	if meant == "" {
		return otherwise
	}
	return "Did you mean " + Argument(meant) + "? If not, " + strings.ToLower(otherwise[:1]) + otherwise[1:]
}

// SuggestAndListKnownNames returns the remedy for an unknown name: a suggestion of a similar known name, if any, and a
// list of the known names.
func SuggestAndListKnownNames(name string, known []string) string {
	return DidYouMean(name, known, "use one of "+Choices(known))
}

// NearestSimilarName returns the known name that is most similar to a mistyped one, or "" if none is similar.
func NearestSimilarName(name string, known []string) (nearest string) {
	var leastCost, leastEdits int
	for _, other := range known {
		cost, isNear := nameDistance(strings.ToLower(name), strings.ToLower(other))
		if !isNear {
			continue
		}
		edits := levenshtein.Distance(name, other, nil)
		if nearest == "" || cmp.Or(cost-leastCost, edits-leastEdits, strings.Compare(other, nearest)) < 0 {
			nearest = other
			leastCost, leastEdits = cost, edits
		}
	}
	return nearest
}

// These costs rank the candidates of NearestSimilarName: the higher the total, the less likely a name was meant.
const (
	costOfMissingWords        = 1 // words were left out or added, as in volume.uploads for volume.shop_uploads
	costOfDifferentKindPrefix = 2 // the prefix differs, as in service.shop for stack.shop
	costOfEdit                = 4 // one character was inserted, deleted or replaced
	costOfSubstring           = 9 // only a substring was typed, as in volume.load for volume.uploads
)

// nameDistance compares two names of the form [KIND.]NAME[@NODE]. It reports whether they are similar and, if so,
// returns the cost of their difference. A common kind or directory alone does not make them similar.
func nameDistance(typed, known string) (cost int, isNear bool) {
	typedKind, typed := splitKindAndName(typed)
	knownKind, known := splitKindAndName(known)
	shared := strings.LastIndexByte(typed[:commonPrefixLength(typed, known)], '/') + 1
	typed, known = typed[shared:], known[shared:]
	consider := func(c int, fits bool) {
		if fits && (!isNear || c < cost) {
			cost, isNear = c, true
		}
	}
	edits, isTypo := typoDistance(typed, known)
	consider(edits*costOfEdit, isTypo)
	for _, end := range suffixesAfterSeparators(known) {
		edits, isTypo = typoDistance(typed, end)
		consider(edits*costOfEdit+costOfMissingWords, isTypo)
	}
	for _, end := range suffixesAfterSeparators(typed) {
		consider(costOfMissingWords, end == known)
	}
	rest, hasPrefix := strings.CutPrefix(known, typed)
	isLeadingWords := hasPrefix && typed != "" && strings.IndexAny(rest, wordSeparators) == 0
	consider(costOfMissingWords, isLeadingWords)
	isSubstring := len(typed) > 1 && strings.Contains(known, typed)
	consider(costOfSubstring, typedKind == knownKind && isSubstring)
	if typedKind != knownKind {
		cost += costOfDifferentKindPrefix
	}
	return cost, isNear
}

// splitKindAndName splits a text of the form [KIND.]NAME[@NODE] into the kind, which may be "", and the name.
func splitKindAndName(text string) (kind, name string) {
	text, _, _ = strings.Cut(text, "@")
	if kind, name, hasKind := strings.Cut(text, "."); hasKind && strings.TrimFunc(kind, unicode.IsLetter) == "" {
		return kind, name
	}
	return "", text
}

func commonPrefixLength(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// wordSeparators are the characters that separate the words of a name.
const wordSeparators = "_-./:"

// suffixesAfterSeparators returns the suffix of name after each separator: "b_c" and "c" for "a_b_c".
func suffixesAfterSeparators(name string) (list []string) {
	for i, r := range name {
		if strings.ContainsRune(wordSeparators, r) {
			list = append(list, name[i+1:])
		}
	}
	return list
}

// typoDistance returns the edit distance between two words, and whether it is small enough for a typo: at most two
// edits or 40% of the longer word, and fewer than the shorter word has letters.
func typoDistance(a, b string) (edits int, isTypo bool) {
	edits = levenshtein.Distance(a, b, nil)
	if edits >= min(len(a), len(b)) {
		return edits, false
	}
	return edits, edits <= 2 || edits*10 <= max(len(a), len(b))*4
}
