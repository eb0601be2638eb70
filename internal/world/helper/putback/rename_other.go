//go:build !linux

package putback

import "errors"

// All hosts run Linux. These stubs only let requeen compile for the other systems on which users run it.

func renameExchange(int, int, string) error  { return errors.ErrUnsupported }
func renameNoReplace(int, int, string) error { return errors.ErrUnsupported }
