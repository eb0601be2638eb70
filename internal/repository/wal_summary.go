package repository

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walhistory"
)

// WALSummary is a batch's walhistory.Summary. It lies in the batch's manifest, so it is signed, copied and deleted with that.
type WALSummary struct {
	// Sealed is the summary as JSON, compressed and encrypted like the batch's archive. Public is its public form, which is
	// only compressed. Both are absent if the batch has no segments, or there is a Problem.
	Sealed []byte `json:"sealed,omitempty"`
	Public []byte `json:"public,omitempty"`
	// Problem is why the batch has no summary, as a clause.
	Problem string `json:"problem,omitempty"`
	// Open has the transactions that may go on after the batch, each with the start of its first batch.
	Open map[uint32]state.LSN `json:"open,omitempty"`
	// CatalogAt and CatalogIn are the time of the last complete catalog, and the start of the batch that has it.
	CatalogAt time.Time `json:"catalog_at,omitzero"`
	CatalogIn state.LSN `json:"catalog_in,omitempty"`
}

const (
	// maxSummaryBytes limits the two forms together, and keeps a manifest below manifestLimit.
	maxSummaryBytes = manifestLimit / 4
	// maxSummaryJSONBytes limits what is read of a summary after its decompression.
	maxSummaryJSONBytes = 64 << 20
)

// SealSummary returns a summary in the form for a manifest.
func (w WALArchive) SealSummary(s walhistory.Summary) (*WALSummary, error) {
	full, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	public, err := json.Marshal(s.Public())
	if err != nil {
		return nil, err
	}
	var sealed, compressed bytes.Buffer
	if err := w.repo.seal(&sealed, bytes.NewReader(full)); err != nil {
		return nil, err
	}
	if err := archive.Compress(&compressed, bytes.NewReader(public), 1); err != nil {
		return nil, err
	}
	if sealed.Len()+compressed.Len() > maxSummaryBytes || len(full) > maxSummaryJSONBytes {
		return nil, fmt.Errorf("its summary is larger than %d MiB", maxSummaryBytes>>20)
	}
	return &WALSummary{Sealed: sealed.Bytes(), Public: compressed.Bytes()}, nil
}

// HasSummary reports whether the manifest has a summary of its segments.
func (m WALManifest) HasSummary() bool {
	return m.Archive != nil && m.Summary != nil && len(m.Summary.Sealed) > 0
}

// PublicSummary returns the public form of the manifest's summary, which must exist.
func (m WALManifest) PublicSummary() (walhistory.Summary, error) {
	return decodeSummary(bytes.NewReader(m.Summary.Public))
}

// OpenSummary decrypts the summary of a manifest, which must have one.
func (w WALArchive) OpenSummary(m WALManifest) (walhistory.Summary, error) {
	var in io.Reader = bytes.NewReader(m.Summary.Sealed)
	if !m.isPlaintext() {
		identities, err := encryption.LoadIdentities(w.repo.identity)
		if err != nil {
			return walhistory.Summary{}, err
		}
		if in, err = identities.Decrypt(in); err != nil {
			return walhistory.Summary{}, identities.ExplainDecryptError(err, m.Recipients)
		}
	}
	return decodeSummary(in)
}

func decodeSummary(compressed io.Reader) (s walhistory.Summary, _ error) {
	plain, err := archive.Decompress(compressed, maxWindow)
	if err != nil {
		return s, err
	}
	defer func() { _ = plain.Close() }()
	err = json.NewDecoder(io.LimitReader(plain, maxSummaryJSONBytes)).Decode(&s)
	return s, err
}

// resealedSummary returns the summary of another repository's manifest, encrypted for this one's recipients. The WAL is
// worth copying even if that fails.
func (w WALArchive) resealedSummary(from WALArchive, m WALManifest) *WALSummary {
	if !m.HasSummary() {
		return m.Summary
	}
	result := *m.Summary
	var sealed *WALSummary
	s, err := from.OpenSummary(m)
	if err == nil {
		sealed, err = w.SealSummary(s)
	}
	if err != nil {
		return &WALSummary{Problem: "its summary could not be copied: " + err.Error()}
	}
	result.Sealed = sealed.Sealed
	return &result
}
