package plantest

// Fataler is a test, rapid's or testing's.
type Fataler interface {
	Helper()
	Fatalf(format string, args ...any)
}

func Must(data []byte, err error) []byte {
	if err != nil {
		panic(err)
	}
	return data
}
