package source

import (
	"errors"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestOnlyAWholeStreamCounts(t *testing.T) {
	const summary = `{"message_type":"summary","total_files_processed":1,"total_bytes_processed":2048}`
	const whole = streamOutcomePrefix + `{"Read":{"Size":2048,"Files":2}}`
	s := stream{Databases: []foundDatabase{{Database: state.Database{Kind: state.SQLite}}, {Database: state.Database{Name: "shop_db"}}}}
	noData := errors.New("no data read")
	for name, c := range map[string]struct {
		lines   []string
		restic  error
		problem string
	}{
		"whole":                    {[]string{whole, summary}, nil, ""},
		"behind words of restic's": {[]string{"Warning: " + whole, summary}, nil, ""},
		"a killed helper":          {[]string{summary}, nil, "was killed"},
		"a truncated outcome":      {[]string{whole[:30], summary}, nil, "was killed"},
		"fewer bytes in restic":    {[]string{streamOutcomePrefix + `{"Read":{"Size":4096}}`, summary}, nil, "2048 of the 4096"},
		"a restic that has failed": {[]string{whole}, noData, "no data read"},
		"a truncated dump":         {[]string{streamOutcomePrefix + `{"Read":{"Size":2048},"Error":"the dump is truncated"}`, summary}, nil, "truncated"},
		"a tool that has failed":   {[]string{streamOutcomePrefix + `{"Error":"no login","Database":1}`}, noData, "shop_db"},
	} {
		var report streamOutputCollector
		for _, line := range c.lines {
			report.parseLine(line + "\n")
		}
		_, err := report.verifiedSummary(s, c.restic)
		if (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("%s: %v, want %q", name, err, c.problem)
		}
	}
}
