package planning

import (
	"path/filepath"
	"slices"
	"testing"

	"filippo.io/age"

	"github.com/requeen/requeen/internal/testing/fixture"
	"github.com/requeen/requeen/schema"
)

// TestWhoseTheIdentityIs: it is told where it belongs to none of the recipients, and nothing is where it
// is not at hand.
func TestWhoseTheIdentityIs(t *testing.T) {
	own, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	const example = "age10eyh46jjryc85nrdsqfwru3fdssfhr4rhw3jugfffpvgp9nh04ls26cyl6" // of the README
	file := filepath.Join(t.TempDir(), "identity.txt")
	fixture.Put(t, file, own.String()+"\n")
	for name, c := range map[string]struct {
		r    schema.Repository
		want []string
	}{
		"copied":      {schema.Repository{Recipients: []string{example}, Identity: file}, []string{own.Recipient().String()}},
		"one of two":  {schema.Repository{Recipients: []string{example, own.Recipient().String()}, Identity: file}, nil},
		"not at hand": {schema.Repository{Recipients: []string{example}, Identity: file + ".away"}, nil},
		"none":        {schema.Repository{Recipients: []string{example}}, nil},
		"in clear":    {schema.Repository{Plaintext: true, Identity: file}, nil},
	} {
		if got := publicKeysOfMismatchedIdentity(c.r); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v", name, got)
		}
	}
}
