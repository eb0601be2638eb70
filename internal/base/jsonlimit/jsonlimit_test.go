package jsonlimit

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

type large struct {
	Name    string `json:"name"`
	Padding [1000]byte
}

type embedded struct {
	Hosts []large `json:"hosts"`
}

type document struct {
	embedded
	Names    []string         `json:"names"`
	ByName   map[string]large `json:"by_name"`
	Pointers []*large         `json:"pointers"`
	Nested   []embedded       `json:"nested"`
}

func TestCheck(t *testing.T) {
	many := func(item string) string { return strings.Repeat(item+",", 20_000) + item }
	for text, isRefused := range map[string]bool{
		`{"hosts":[` + many(`{}`) + `]}`:                                 true,
		`{"hosts":[` + many(`null`) + `]}`:                               true,
		`{"hosts":[` + many(`0`) + `]}`:                                  true,
		`{"HOſTS":[` + many(`{}`) + `]}`:                                 true,
		`{"\u0068osts":[` + many(`{}`) + `]}`:                            true,
		`{"by_name":{` + many(`"a":{}`) + `}}`:                           true,
		`{"pointers":[` + many(`{}`) + `]}`:                              true,
		`{"nested":[` + many(`{"hosts":[{}]}`) + `]}`:                    true,
		`{"names":["\"]"],"hosts":[` + many(`{}`) + `]}`:                 true,
		`{"names":[` + many(`""`) + `]}`:                                 false,
		`{"nested":[` + many(`{"hosts":[]}`) + `]}`:                      false,
		`{"unknown":[` + many(`{}`) + `]}`:                               false,
		`{"hosts":[{"name":"` + many(`{}`) + `"}]}`:                      false,
		`{"hosts":[` + many(fmt.Sprintf(`{"name":"%100s"}`, "a")) + `]}`: false,
		`]]{"hosts":["\`:                                                 false,
		`{{[`:                                                            false,
	} {
		if err := Check[document]([]byte(text)); errors.Is(err, ErrTooManyItems) != isRefused {
			t.Errorf("%.40s: %v", text, err)
		}
	}
}
