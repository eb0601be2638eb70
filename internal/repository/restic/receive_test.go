package restic

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
)

func TestPacksThatStillArriveHoldNoOtherUp(t *testing.T) {
	dir := t.TempDir()
	through := func(body io.Reader) (string, error) {
		file, err := os.CreateTemp(dir, "")
		if err != nil {
			return "", err
		}
		defer func() { _ = file.Close() }()
		content, release, err := receivePackViaDisk(context.Background(), file, body, 4)
		if err == nil {
			release()
		}
		return string(content), err
	}
	synctest.Test(t, func(t *testing.T) {
		for range 2 * maxConcurrentSpooledUploads {
			slow, link := io.Pipe()
			defer func() { _ = link.Close() }()
			go func() {
				if _, err := through(slow); err == nil {
					t.Error("a pack that ends early is received")
				}
			}()
		}
		synctest.Wait()
		if content, err := through(strings.NewReader("pack")); content != "pack" || err != nil {
			t.Errorf("%q is received: %v", content, err)
		}
		if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
			t.Errorf("a kill would leave %v: %v", left, err)
		}
	})
}
