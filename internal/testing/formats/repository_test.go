package formats

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

const verifyKey = "ed25519:ysEH0m8n9/ahUKgTu5dP/aFSYT2yWUH/PA2YW9UW+iE="

// dayAfter is a day after the repositories were written. Their certificates expire in April 2027.
var dayAfter = time.Date(2027, time.January, 7, 6, 0, 0, 0, time.UTC)

// frozenRepository is a directory in testdata/repositories.
type frozenRepository struct {
	name     string
	isSigned bool
}

const repositoryConfiguration = `cluster "prod" {
}

node "m1" {
  address = "192.0.2.11"
  role    = "manager"
}

repository "backups" {
  url        = %q
  recipients = ["age1yksar85dxxqq69z9waanqchfluw2qza7p5lxacvu45wxxd83rfrqeznxkr"]
  identity   = "test-only-identity.txt"
  %s
}

backup "state" {
  repository = "backups"
  max_age    = "7d"

  swarm {
    consistency = "live"
  }

  applications {}
}

recovery {
  allow = ["restore"]
}
`

// withoutHosts returns the dependencies of a command that runs at a fixed time, and must contact no host.
func withoutHosts(now time.Time) workspace.Dependencies {
	return workspace.Dependencies{
		Now:                func() time.Time { return now },
		PrepareConnections: func([]ssh.Target) (host.MachineProvider, error) { return nil, errors.ErrUnsupported },
	}
}

func (r frozenRepository) dir() string { return filepath.Join(testdata, "repositories", r.name) }

// copyTo gives an operator a copy of the repository, and a configuration for it.
func (r frozenRepository) copyTo(o *operator) {
	must(o.t, os.CopyFS("repository", os.DirFS(r.dir())))
	signing := ""
	if r.isSigned {
		signing = fmt.Sprintf("verify_key = [%q]", verifyKey)
	}
	must(o.t, os.WriteFile("cluster.rq.hcl", fmt.Appendf(nil, repositoryConfiguration, o.repositoryURL(), signing), 0o600))
}

func (o *operator) repositoryURL() string { return "file://" + filepath.Join(o.dir, "repository") }

// getConfiguration returns the command that writes a backup's configuration into the directory "recovered".
func (r frozenRepository) getConfiguration(o *operator) string {
	command := "backup get -config -out recovered -identity " + identityFile + " -url " + o.repositoryURL()
	if r.isSigned {
		command += " -verify-key " + verifyKey
	}
	return command
}

// open opens an operator's copy of the repository, for content that commands only pass to a host.
func (r frozenRepository) open(t *testing.T) *repository.Repository {
	o := newOperator(t, withoutHosts(dayAfter))
	r.copyTo(o)
	options := repository.Options{Name: "backups", URL: o.repositoryURL(), Cluster: "prod", IdentityFile: identityFile}
	if r.isSigned {
		options.VerifyKeys = []string{verifyKey}
	}
	repo, err := repository.Open(t.Context(), options)
	must(t, err)
	t.Cleanup(func() { must(t, repo.Close()) })
	return repo
}
