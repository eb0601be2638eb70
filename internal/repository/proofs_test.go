package repository

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

type addOnlyStore struct{ store.Store }

func (addOnlyStore) Remove(context.Context, string) error { return store.ErrChangeDeclined }

func TestTheLastProofOutlivesLaterResults(t *testing.T) {
	for _, mayRemove := range []bool{true, false} {
		ctx, began := t.Context(), time.Date(2026, 1, 1, 3, 0, 0, 0, time.UTC)
		r, err := Open(ctx, Options{URL: "file://" + t.TempDir(), Cluster: "prod", Plaintext: true})
		if err != nil {
			t.Fatal(err)
		}
		if !mayRemove {
			r.store = addOnlyStore{r.store}
		}
		err = r.RecordDrillResult(ctx, state.Proof{Application: "shop", At: began, Result: state.ProofPassed})
		for day := 1; day < 12; day++ {
			for _, result := range []string{state.ProofInconclusive, state.ProofFailed} { // the second replaces the first
				err = errors.Join(err, r.RecordDrillResult(ctx, state.Proof{Application: "shop", At: began.AddDate(0, 0, day), Result: result, Log: []string{"secret"}}))
			}
		}
		_, errSweep := r.Sweep(ctx, nil, 0, time.Now().Add(time.Hour))
		got, errRead := r.Proofs(ctx)
		files, errList := r.store.List(ctx, r.drillResultsKeyPrefix())
		if err := errors.Join(err, errSweep, errRead, errList); err != nil || len(got) != 3 || mayRemove && len(files) != 1 {
			t.Fatalf("%+v in %d files: %v", got, len(files), err)
		}
		if got[0].Result != state.ProofFailed || got[0].Log != nil || got[2].Result != state.ProofPassed {
			t.Errorf("%+v", got)
		}
	}
}
