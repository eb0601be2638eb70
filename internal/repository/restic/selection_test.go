package restic

import (
	"bytes"
	"io"
	"os"
	"testing"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

func TestChosenFilesComeBackAsTheyWere(t *testing.T) {
	ctx, root := t.Context(), t.TempDir()
	repo := Repository{Store: file.Open(storetest.At(t, "file://"+root+"/repo")), Prefix: "node/", Password: NewPassword()}
	must(t, repo.Create(ctx))
	t.Chdir(root)
	shell(t, root, `mkdir -p out volume-a/_data/a/b; cd volume-a/_data; head -c 9000000 /dev/urandom | tee other >a/b/large; head -c 5000000 /dev/urandom >a/other
		cd a/b; echo 1 >'"ü", [x]*'; ln '"ü", [x]*' same; : >empty; ln -s ../other link; mkfifo pipe; chmod 4751 same; chmod 2750 ..`)
	added, err := repo.RunLocally(ctx, Access{MayAdd: true}, Command{Args: []string{"backup", "volume-a/_data"}})
	must(t, err)
	choice := archive.NewSelection([]string{"a/b"})
	chosen, err := repo.SelectFiles(ctx, added.SnapshotIDs[0], "volume-a", choice)
	must(t, err)
	var tar, read bytes.Buffer
	must(t, chosen.WriteArchive(ctx, &tar, func(in io.Reader) io.Reader { return io.TeeReader(in, &read) }))
	if choice.Err() != nil || choice.FileCount != 6 || read.Len() != 9000002 {
		t.Errorf("%v, %d files, %d bytes read", choice.Err(), choice.FileCount, read.Len())
	}
	must(t, os.WriteFile("chosen.tar", tar.Bytes(), 0o600))
	shell(t, root, `tar -xpf chosen.tar -C out
		list() { cd "$1" && stat -c '%a %y' a && find a/b -printf '%p %y %m %n %T@ %l\n' | sort && sha256sum a/b/large a/b/same; }
		[ "$(list out)" = "$(list volume-a/_data)" ] && [ "$(cd out; echo * a/*)" = "a a/b" ]`)
}
