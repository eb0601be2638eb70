package state

import "fmt"

// IsNewerEngine reports whether Docker version a is later than version b, comparing only the major and minor numbers. An
// older Docker may not be able to read what a newer one wrote. It returns false if either version can't be parsed.
func IsNewerEngine(a, b string) bool {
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
