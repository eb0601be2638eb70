package state

import (
	"fmt"
	"slices"
	"strings"
)

// IsNewerEngineMajorMinor reports whether Docker version a is later than version b, comparing only the major and minor
// numbers. An older Docker may not be able to read what a newer one wrote. It returns false if either version can't be
// parsed.
func IsNewerEngineMajorMinor(a, b string) bool {
	var x, y [2]int
	if n, _ := fmt.Sscanf(a, "%d.%d", &x[0], &x[1]); n != 2 {
		return false
	}
	if n, _ := fmt.Sscanf(b, "%d.%d", &y[0], &y[1]); n != 2 {
		return false
	}
	return x[0] > y[0] || x[0] == y[0] && x[1] > y[1]
}

// EngineMajorMinor returns the major and minor numbers of a Docker version, such as "28.5" for "28.5.2+dfsg3". A version
// that can't be parsed is returned unchanged.
func EngineMajorMinor(version string) string {
	var major, minor int
	if n, _ := fmt.Sscanf(version, "%d.%d", &major, &minor); n != 2 {
		return version
	}
	return fmt.Sprintf("%d.%d", major, minor)
}

// engineNumbers returns the major, minor and patch numbers of a Docker version. Numbers that can't be parsed are 0.
func engineNumbers(version string) []int {
	numbers := make([]int, 3)
	_, _ = fmt.Sscanf(version, "%d.%d.%d", &numbers[0], &numbers[1], &numbers[2])
	return numbers
}

// CompareEngines compares two Docker versions like cmp.Compare. It ignores suffixes such as "+dfsg3".
func CompareEngines(a, b string) int { return slices.Compare(engineNumbers(a), engineNumbers(b)) }

// PlainEngineVersion returns a Docker version without a package's suffix, such as "28.5.2" for "28.5.2+dfsg3".
func PlainEngineVersion(version string) string {
	if end := strings.IndexAny(version, "+-~"); end > 0 {
		return version[:end]
	}
	return version
}

// CanShareEncryptedOverlays reports whether two Docker versions can exchange traffic on an encrypted overlay network.
// According to the release notes of Docker 29.2.1, a few versions encrypt it in a way that no other version accepts.
func CanShareEncryptedOverlays(a, b string) bool {
	encryptsDifferently := func(version string) bool {
		isEarly29 := CompareEngines(version, "29.0.0") >= 0 && CompareEngines(version, "29.2.0") <= 0
		return isEarly29 || slices.Contains([]string{"25.0.13", "25.0.14", "28.2.2"}, PlainEngineVersion(version))
	}
	return encryptsDifferently(a) == encryptsDifferently(b)
}

// OldestClientAPI returns the oldest API version that a client of the given Docker version may use, according to
// Docker's release notes. It returns "" for a version before 29, which accepts every client that knows Swarm.
func OldestClientAPI(version string) string {
	switch {
	case CompareEngines(version, "29.3.0") >= 0:
		return "1.40"
	case CompareEngines(version, "29.0.0") >= 0:
		return "1.44"
	}
	return ""
}
