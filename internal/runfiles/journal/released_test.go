package journal

import "testing"

func TestReleasedSentencesBecomeFields(t *testing.T) {
	for line, want := range map[string]Record{
		`{"type":"complain","text":"Service db does not run: No such image: db:1."}`:              {Down: Workload{Name: "db"}},
		`{"type":"complain","text":"Container web on m1 does not run: x on y does not run: z"}`:   {Down: Workload{Name: "web", Node: "m1"}},
		`{"type":"complain","text":"Container a b on m1 does not run: no route"}`:                 {Down: Workload{Name: "a b", Node: "m1"}},
		`{"type":"complain","text":"Service db runs on m2 without its data: the volume is gone"}`: {},
		`{"type":"complain","text":"other words","down":{"name":"db"}}`:                           {Down: Workload{Name: "db"}},
		`{"type":"outcome","text":"kept as it is, for /data holds something"}`:                    {Kept: true},
		`{"type":"outcome","text":"other words","kept":true}`:                                     {Kept: true},
		`{"type":"outcome","text":"2 files are in /data"}`:                                        {},
	} {
		records, _, err := parseRecords([]byte(line + "\n"))
		if err != nil || records[0].Down != want.Down || records[0].Kept != want.Kept {
			t.Errorf("%s: %+v, %v", line, records, err)
		}
	}
}
