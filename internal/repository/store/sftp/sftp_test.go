package sftp

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/repository/wait"
)

const internalSFTP = "internal-sftp -d HOME"

var subsystems = map[string]string{
	"sftp-server":   "PROGRAM -d HOME",
	"internal-sftp": internalSFTP,
	"no extensions": internalSFTP + " -P posix-rename,hardlink,fsync,statvfs,fsetstat,setstat",
}

func TestContract(t *testing.T) {
	for name, subsystem := range subsystems {
		t.Run(name, func(t *testing.T) {
			server := startSSHD(t, subsystem)
			storetest.Run(t, func(t *testing.T) store.Store {
				dir, err := os.MkdirTemp(server.home, "with space")
				must(t, err)
				return server.open(t, "/~/"+filepath.Base(dir))
			})
			if n := server.logins.Load(); n != 1 {
				t.Errorf("%d connections, and all stores should share one", n)
			}
		})
	}
}

// Each contender has a connection of its own, as runs on several machines have.
func TestOneRunHasTheLock(t *testing.T) {
	for name, subsystem := range subsystems {
		t.Run(name, func(t *testing.T) {
			sshd := startSSHD(t, subsystem)
			lockers := make([]*lock.Locker, 3)
			for i := range lockers {
				s := sshd.open(t, sshd.home)
				s.server = &sharedConnection{address: s.server.address, timeouts: defaultTimeouts, window: newTransferWindow()}
				lockers[i] = lock.New(s, "sftp://nas", "prod", wait.RealClock)
			}
			for range 3 {
				var wg sync.WaitGroup
				holders := make(chan *lock.Held, len(lockers))
				for _, l := range lockers {
					wg.Go(func() {
						if held, err := l.Acquire(t.Context(), lock.Options{}); err == nil {
							holders <- held
						} else if !errors.Is(err, repoerr.ErrLocked) {
							t.Error(err)
						}
					})
				}
				if wg.Wait(); len(holders) != 1 {
					t.Fatalf("%d runs have the lock", len(holders))
				}
				must(t, (<-holders).Release(t.Context()))
			}
		})
	}
}

func TestMakeRootMakesOneDirectory(t *testing.T) {
	server := startSSHD(t, internalSFTP)
	if isMade, err := server.open(t, "/~/unmounted/swarm").MakeRoot(t.Context()); isMade || err == nil {
		t.Errorf("below a missing directory: %v, %v", isMade, err)
	}
	s := server.open(t, "/~/swarm")
	for _, want := range []bool{true, false} {
		if isMade, err := s.MakeRoot(t.Context()); isMade != want || err != nil {
			t.Errorf("made: %v, want %v: %v", isMade, want, err)
		}
	}
	must(t, s.CheckWritable(t.Context(), "prod"))
}

func TestOnlyTheOwnerMayRead(t *testing.T) {
	server := startSSHD(t, internalSFTP+" -u 0")
	s := server.open(t, "/~")
	must(t, s.CheckWritable(t.Context(), "other"))
	must(t, store.WriteAll(t.Context(), s, "prod/a/x", nil))
	must(t, s.CreateOnce(t.Context(), "prod/y", nil))
	var got []string
	must(t, fs.WalkDir(os.DirFS(server.home), ".", func(name string, e fs.DirEntry, err error) error {
		must(t, err)
		info, err := e.Info()
		got = append(got, fmt.Sprintf("%s %o", name, info.Mode().Perm()))
		return err
	}))
	if text := strings.Join(got[1:], ", "); text != "prod 700, prod/a 700, prod/a/x 600, prod/y 600" {
		t.Error(text)
	}
}

func TestTransfersOutliveTheirConnection(t *testing.T) {
	server := startSSHD(t, internalSFTP)
	s, data := server.open(t, "/~"), storetest.Content(1, 9<<20+5)
	w, err := s.Create(t.Context(), "prod/x")
	must(t, err)
	for _, part := range [][]byte{data[:3<<20], data[3<<20 : 6<<20], data[6<<20:]} {
		_, err := w.Write(part)
		must(t, err)
		server.disconnect()
	}
	must(t, w.Commit())
	if sent := server.sent.Load(); sent > 2*int64(len(data)) {
		t.Errorf("%d bytes were sent for %d", sent, len(data))
	}

	r, err := s.Open(t.Context(), "prod/x")
	must(t, err)
	defer r.Close()
	var got bytes.Buffer
	_, err = io.CopyN(&got, r, 1<<20)
	must(t, err)
	server.disconnect()
	_, err = io.Copy(&got, r)
	if must(t, err); !bytes.Equal(got.Bytes(), data) {
		t.Error("it reads back otherwise")
	}
	if keys := storetest.Keys(t, s, "prod/"); keys != "prod/x" || server.logins.Load() < 4 {
		t.Errorf("%s after %d connections", keys, server.logins.Load())
	}
}

func TestWhatChangedDuringAnOutageIsNotContinued(t *testing.T) {
	server := startSSHD(t, internalSFTP)
	s, data := server.open(t, "/~"), storetest.Content(1, 4<<20)
	w, err := s.create(t.Context(), "prod/x")
	must(t, err)
	_, err = w.Write(data)
	must(t, err)
	w.awaitChunksInFlightAtMost(0)
	server.disconnect()
	must(t, os.Truncate(filepath.Join(server.home, w.tempPath), 100))
	if err := w.Commit(); !errors.Is(err, errUploadDataLost) || storetest.Keys(t, s, "prod/") != "" {
		t.Errorf("an upload that the server has lost: %v", err)
	}

	must(t, store.WriteAll(t.Context(), s, "prod/x", data))
	r, err := s.Open(t.Context(), "prod/x")
	must(t, err)
	defer r.Close()
	server.disconnect()
	must(t, store.WriteAll(t.Context(), s, "prod/x", append(data, 1)))
	if _, err := io.ReadAll(r); !errors.Is(err, errChangedWhileReading) {
		t.Errorf("an object that was replaced: %v", err)
	}
}

func TestAServerThatStaysAwayFailsTheUpload(t *testing.T) {
	server := startSSHD(t, internalSFTP)
	s := server.open(t, "/~")
	s.server.timeouts.maxOutage = 100 * time.Millisecond
	w, err := s.Create(t.Context(), "prod/x")
	must(t, err)
	server.isDown.Store(true)
	server.disconnect()
	_, _ = w.Write(storetest.Content(1, 1<<20))
	if err := w.Commit(); !errors.Is(err, errUnreachable) {
		t.Error(err)
	}
	if _, err := os.Stat(server.home + "/prod/x"); err == nil {
		t.Error("the object is there")
	}
}

func TestAHungConnection(t *testing.T) {
	server := startSSHD(t, internalSFTP)
	s := server.open(t, "/~")
	must(t, store.WriteAll(t.Context(), s, "prod/x", nil))
	server.eachLink(func(l *link) { l.isFrozen.Store(true) })
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := s.List(ctx, "prod/"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("it ends with the context: %v", err)
	}
	c, err := s.server.connection(t.Context())
	must(t, err)
	c.idleTimer.Reset(50 * time.Millisecond)
	if keys := storetest.Keys(t, s, "prod/"); keys != "prod/x" || server.logins.Load() != 2 {
		t.Errorf("it is replaced after its silence: %q, %d connections", keys, server.logins.Load())
	}
}

func TestAFullQuota(t *testing.T) {
	server := startSSHD(t, "trap '' XFSZ; ulimit -f 200; exec PROGRAM -d HOME")
	s := server.open(t, "/~")
	err := store.WriteAll(t.Context(), s, "prod/x", storetest.Content(1, 1<<20))
	if !errors.Is(repoerr.Failed("", "", "", "", err), repoerr.ErrNoSpace) {
		t.Error(err)
	}
	if keys := storetest.Keys(t, s, "prod/"); keys != "" {
		t.Errorf("left: %s", keys)
	}
}

func TestAFailureIsNeverAnEmptyRepository(t *testing.T) {
	for name, c := range map[string]struct {
		subsystem, path string
		emptied         string // a file of the server's set-up
		cause, remedy   string
	}{
		"unknown host key": {internalSFTP, "/~", "known_hosts", "does not know the host key", "compare SHA256:"},
		"no login":         {internalSFTP, "/~", "user.pub", "refused the login", "try: sftp -F "},
		"no SFTP":          {"", "/~", "", "offers no SFTP", "enable SFTP"},
		"a shell prints":   {"echo Welcome; exec PROGRAM", "/~", "", "something other than SFTP", "login shell"},
		"no directory":     {internalSFTP, "/~/a/b", "", "no directory a/b", "echo 'mkdir a/b' | sftp "},
		"not in the home":  {internalSFTP, "/requeen-none", "", "no directory /requeen-none", "write /~/requeen-none"},
		"a NAS's volume":   {internalSFTP, "/volume97/requeen-none", "", "no directory /volume97/requeen-none", "write /requeen-none in"},
		"no access":        {internalSFTP + " -P open,opendir,remove,rmdir", "/~", "", "denies access to prod", "the right to read"},
	} {
		t.Run(name, func(t *testing.T) {
			server := startSSHD(t, c.subsystem)
			if c.emptied != "" {
				server.write(t, c.emptied, "")
			}
			s := server.open(t, c.path)
			s.server.timeouts.retryDelay = time.Hour
			_, listed := s.List(t.Context(), "prod/")
			_, named := s.ListNames(t.Context(), "prod/")
			_, opened := s.Open(t.Context(), "prod/x")
			for i, err := range []error{listed, named, opened, s.Remove(t.Context(), "prod/x"), s.CreateOnce(t.Context(), "prod/x", nil)} {
				if err == nil || errors.Is(err, fs.ErrNotExist) {
					t.Fatalf("call %d: %v", i, err)
				}
				if remedy := repoerr.RemedyOf(err, ""); !strings.Contains(err.Error(), c.cause) || !strings.Contains(remedy, c.remedy) {
					t.Errorf("call %d: %v (%s)", i, err, remedy)
				}
			}
			if n := server.logins.Load(); n != 1 {
				t.Errorf("%d logins", n)
			}
		})
	}
}

func TestListFollowsLinksAndSkipsWhatIsTheServers(t *testing.T) {
	server := startSSHD(t, internalSFTP)
	var want []string
	for i := range 3 * maxConcurrentDirectoryReads {
		want = append(want, fmt.Sprintf("prod/%03d/data/x", i))
	}
	for _, key := range append([]string{"prod/000/@eaDir/x", "moved/x"}, want...) {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(server.home, key)), dirMode))
		must(t, os.WriteFile(filepath.Join(server.home, key), nil, fileMode))
	}
	must(t, os.Symlink("../moved", server.home+"/prod/link"))
	if got := storetest.Keys(t, server.open(t, "/~"), "prod/"); got != strings.Join(want, " ")+" prod/link/x" {
		t.Error(got)
	}
}

// A link that takes a fixed time for each chunk is simulated: what is under way queues.
func TestTheWindowFillsALinkAndKeepsItsQueueShort(t *testing.T) {
	for perChunk, want := range map[time.Duration][2]int{time.Millisecond: {maxChunksInFlight, maxChunksInFlight}, 30 * time.Millisecond: {8, 14}, time.Second: {minChunksInFlight, minChunksInFlight + 1}} {
		w := newTransferWindow()
		w.fastestRoundTrip = perChunk
		for range 500 {
			<-w.freeSlots
			w.releaseSlotAndResize(time.Duration(w.size) * perChunk)
		}
		if w.size < want[0] || w.size > want[1] || len(w.freeSlots) != w.size {
			t.Errorf("%v a chunk: %d under way, %d free", perChunk, w.size, len(w.freeSlots))
		}
	}
}

var (
	_ store.FileSystemStore = (*sftpStore)(nil)
	_ store.Remote          = (*sftpStore)(nil)
	_ store.RootLister      = (*sftpStore)(nil)
)
