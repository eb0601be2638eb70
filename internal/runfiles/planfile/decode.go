package planfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/jsonlimit"
	"github.com/requeen/requeen/plan/document"
)

// AlteredError says that a document is not the one that its digest was made
// over: it was edited, cut short, or never was a plan file.
type AlteredError struct{ Reason string }

// ErrAltered matches every AlteredError in errors.Is.
var ErrAltered = &AlteredError{}

func (e *AlteredError) Error() string {
	c, _ := diag.Lookup(diag.PlanAltered)
	text := diag.PlanAltered + ": the plan file was changed"
	if e.Reason != "" {
		text += ": " + e.Reason
	}
	return text + ". " + c.Remedy
}

// Is tells whether target is an AlteredError of any reason.
func (e *AlteredError) Is(target error) bool {
	t, ok := target.(*AlteredError)
	return ok && (t.Reason == "" || t.Reason == e.Reason)
}

// VersionError says that a document has another format version than this
// program reads.
type VersionError struct{ Version int }

func (e *VersionError) Error() string {
	if e.Version > document.FormatVersion {
		return fmt.Sprintf("the plan file has format version %d; this requeen reads %d: use the requeen that made it, or a newer one, or plan again with this one", e.Version, document.FormatVersion)
	}
	return fmt.Sprintf("the plan file has format version %d; this requeen reads %d: plan again", e.Version, document.FormatVersion)
}

var digestForm = regexp.MustCompile(`^[0-9a-f]{64}$`)

// Decode reads a document: its digest is verified first, then its version, then
// every key. What Encode does not write is refused.
func Decode(encoded []byte) (p *document.Plan, digest string, err error) {
	body, digest, err := split(encoded)
	if err != nil {
		return nil, "", err
	}
	var version struct {
		FormatVersion int `json:"format_version"`
	}
	whole := append(bytes.TrimSuffix(bytes.Clone(body), []byte(",\n")), "\n}\n"...)
	if err := json.Unmarshal(whole, &version); err != nil {
		return nil, "", fmt.Errorf("the plan file is not a JSON document: %w", err)
	}
	if version.FormatVersion != document.FormatVersion {
		return nil, "", &VersionError{version.FormatVersion}
	}
	if err := jsonlimit.Check[document.Plan](whole); err != nil {
		return nil, "", fmt.Errorf("the plan file can't be read: %w", err)
	}
	dec := json.NewDecoder(bytes.NewReader(whole))
	dec.DisallowUnknownFields()
	p = new(document.Plan)
	if err := dec.Decode(p); err != nil {
		return nil, "", fmt.Errorf("the plan file can't be read: %w", err)
	}
	// Whoever approves a digest has read these bytes: they must be the only
	// form of what runs, with no key twice and none in other letters.
	again, _, err := Encode(p)
	if err != nil {
		return nil, "", err
	}
	if !bytes.Equal(again, encoded) {
		return nil, "", &AlteredError{"its formatting differs from how requeen writes plans"}
	}
	p.Migrate()
	return p, digest, nil
}

// split takes a document apart into the bytes under the digest and the digest,
// which it verifies.
func split(document []byte) (body []byte, digest string, err error) {
	switch {
	case len(document) > MaxSize:
		return nil, "", &AlteredError{fmt.Sprintf("it is larger than %d bytes", MaxSize)}
	case len(document) == 0:
		return nil, "", &AlteredError{"it is empty"}
	case bytes.HasPrefix(document, []byte("\xff\xfe")), bytes.HasPrefix(document, []byte("\xfe\xff")), bytes.HasPrefix(document, []byte("\xef\xbb\xbf")):
		return nil, "", &AlteredError{"it was saved again with a byte order mark (as by PowerShell or an editor on " +
			"Windows)"}
	case bytes.Contains(document, []byte("\r\n")):
		return nil, "", &AlteredError{"its line endings were converted to CRLF (as by git or an editor on Windows)"}
	}
	at := bytes.LastIndex(document, []byte(digestPrefix))
	if at < 0 {
		return nil, "", &AlteredError{"it has no digest; it is truncated, or is not a plan file"}
	}
	body, tail := document[:at], string(document[at+len(digestPrefix):])
	hex, ok := strings.CutSuffix(tail, digestSuffix)
	if !ok || !digestForm.MatchString(hex) {
		return nil, "", &AlteredError{"it does not end with a complete digest"}
	}
	if want := sum(body); want != hex {
		return nil, "", &AlteredError{fmt.Sprintf("its recorded digest is sha256:%s, but its content has sha256:%s",
			hex, want)}
	}
	return body, "sha256:" + hex, nil
}
