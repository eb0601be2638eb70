//go:build slow

package host

import (
	"os"
	"strings"
	"testing"
)

func TestOnlyRootCanReadWhatIsSetAside(t *testing.T) {
	inWebRoot := func(t *testing.T) *dataHost {
		d := newDataHost(t)
		d.r.Place = d.path("www/uploads")
		write(t, d.r.Place+"/shell.php", "old", 0o644)
		return d
	}
	for name, c := range map[string]struct {
		newHost func(*testing.T) *dataHost
		want    os.FileMode
	}{
		"a directory":                     {inWebRoot, 0o700},
		"a file":                          {newFileHost, 0o600},
		"a volume, which keeps its modes": {newDataHost, 0o755},
	} {
		t.Run(name, func(t *testing.T) {
			d := c.newHost(t)
			if err := os.Chmod(d.r.Place, 0o755); err != nil {
				t.Fatal(err)
			}
			got, err := d.restore(d.whole())
			if err != nil || len(got.Asides) != 1 {
				t.Fatalf("%+v, %v", got, err)
			}
			if info, err := os.Stat(got.Asides[0]); err != nil || info.Mode().Perm() != c.want {
				t.Fatalf("set aside is %v, %v", info.Mode(), err)
			}
			if c.want != 0o755 && !strings.HasSuffix(read(t, d.path("state/restores/"+d.r.ID+"/mode")), " 755\n") {
				t.Error("the record lacks the former mode")
			}
		})
	}
}
