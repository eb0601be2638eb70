package schedule

import (
	"errors"
	"testing"
)

// A copy's disk that is not mounted must not end the backups to the other repositories.
func TestRunsGoOnWithOneRepository(t *testing.T) {
	if seesOnlyDifferentRepositories([]error{nil, errDifferentRepository}) || seesOnlyDifferentRepositories([]error{errors.New("no answer")}) || seesOnlyDifferentRepositories(nil) {
		t.Error("runs are refused, though a repository may be the same")
	}
	if !seesOnlyDifferentRepositories([]error{errDifferentRepository, errors.New("no answer")}) {
		t.Error("runs go on, though no repository is known to be the same")
	}
}
