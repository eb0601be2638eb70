package advice

import (
	"reflect"
	"testing"
)

func TestFindCommands(t *testing.T) {
	type found struct {
		typed string
		restoreRequest
		isConditional bool
	}
	volume := restoreRequest{backup: "B", only: []string{"volume.a"}}
	for text, want := range map[string][]found{
		"If data are lost: requeen apply -restore=B -only=volume.a. If not: requeen apply -backup": {
			{"requeen apply -restore=B -only=volume.a", volume, false}},
		"Mount it, then: requeen plan -restore=B -only=volume.a": {{"requeen plan -restore=B -only=volume.a", volume, true}},
		"Then wait. To restore it:\n$ requeen -chdir='my dir' apply -restore=B -only=volume.a\n": {
			{"$ requeen -chdir='my dir' apply -restore=B -only=volume.a", volume, false}},
		`(requeen apply -restore=B '-only=volume.a,directory./x y' -files='it'\''s')`: {
			{`requeen apply -restore=B '-only=volume.a,directory./x y' -files='it'\''s'`,
				restoreRequest{backup: "B", only: []string{"volume.a", "directory./x y"}, files: []string{"it's"}}, false}},
		"Name one: requeen plan -restore=ID -only=volume.a":       nil,
		"There: requeen plan -restore=latest -only=volume.NAME":   nil,
		"Go back: requeen apply -as-of=yesterday -restore=latest": nil,
	} {
		var got []found
		for _, c := range findRestoreCommands(text) {
			got = append(got, found{text[c.startOffset:c.endOffset], c.restoreRequest, c.needsOtherWorkFirst})
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%q:\n got %+v\nwant %+v", text, got, want)
		}
	}
}
