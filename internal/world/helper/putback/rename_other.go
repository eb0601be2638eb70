//go:build !linux

package putback

import "errors"

// Hosts run Linux. These let the program be built for the other systems on which it is typed.

func exchange(int, int, string) error    { return errors.ErrUnsupported }
func renameToNew(int, int, string) error { return errors.ErrUnsupported }
