//go:build !linux

package privatedir

import (
	"context"
	"errors"
	"runtime"

	"github.com/requeen/requeen/internal/repository/repoerr"
)

type (
	ownerFile = struct{}
	janitor   = struct{}
)

var errNotLinux = errors.New("memory-backed directories are supported on Linux only, and this is " + runtime.GOOS)

// RunJanitorIfAsked returns: there are no janitors here.
func RunJanitorIfAsked() {}

// New is an error here.
func New(context.Context, string) (*Directory, error) { return nil, CheckSystem() }

// CheckSystem returns why this system has no such directories.
func CheckSystem() error {
	return &repoerr.Error{
		Kind: repoerr.ErrNoPrivate, What: "a private memory-backed directory can't be created", Cause: errNotLinux,
		Why:    "Decrypted state must not reach a disk",
		Remedy: "run requeen on Linux, or in its container image",
	}
}

// Dir is never asked for here.
func (p *Directory) Dir() string { return p.dir }

// Close has nothing to remove here.
func (p *Directory) Close() error { return nil }

// EnsureRoom has no room here.
func (p *Directory) EnsureRoom(int64) error { return errNotLinux }

// Sweep has nothing to remove here.
func Sweep() ([]string, error) { return nil, nil }
