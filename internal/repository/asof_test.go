package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

func listedVersion(kind, key, id, clock string, isLatest bool) string {
	return fmt.Sprintf("<%s><Key>prod/%s</Key><VersionId>%s</VersionId><LastModified>2026-03-10T%sZ</LastModified><IsLatest>%t</IsLatest></%[1]s>", kind, key, id, clock, isLatest)
}

// pastAtNoon opens a bucket that lists one entry on each page, and whose objects hold their version's ID. Without entries it denies access.
func pastAtNoon(t *testing.T, entries ...string) store.Store {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		switch page := len(query.Get("version-id-marker")); {
		case r.Method != http.MethodGet:
			t.Errorf("%s %s", r.Method, r.URL)
		case len(entries) == 0:
			w.WriteHeader(http.StatusForbidden)
		case query.Has("versions"):
			_, _ = fmt.Fprintf(w, "<ListVersionsResult><IsTruncated>%t</IsTruncated><NextKeyMarker>k</NextKeyMarker><NextVersionIdMarker>%s</NextVersionIdMarker>%s</ListVersionsResult>",
				page+1 < len(entries), strings.Repeat("v", page+1), entries[page])
		default:
			_, _ = io.WriteString(w, query.Get("versionId"))
		}
	}))
	t.Cleanup(func() { server.Close(); asOfListingCache.entries = nil })
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	s, err := openStore(Options{URL: "s3://bucket?endpoint=" + server.URL, Cluster: "prod", AsOf: "2026-03-10T12:00:00Z"})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestPastChoosesVersions(t *testing.T) {
	const version, marker = "Version", "DeleteMarker"
	s := pastAtNoon(t,
		listedVersion(version, "overwritten", "garbage", "12:00:01", true), listedVersion(version, "overwritten", "good", "12:00:00.900", false),
		listedVersion(marker, "deleted", "m", "13:00:00", true), listedVersion(version, "deleted", "null", "01:00:00", false),
		listedVersion(version, "pruned", "again", "13:00:00", true), listedVersion(marker, "pruned", "m", "11:00:00", false), listedVersion(version, "pruned", "old", "10:00:00", false),
		listedVersion(marker, "brief", "m", "11:00:00", true), listedVersion(version, "brief", "old", "11:00:00", false),
		listedVersion(marker, "twice", "m", "13:00:00", true), listedVersion(version, "twice", "second", "11:00:00", false), listedVersion(version, "twice", "first", "11:00:00", false),
		listedVersion(version, "later", "new", "13:00:00", true), listedVersion(version, "lock/000001.json", "held", "11:00:00", true))
	for key, want := range map[string]string{"overwritten": "good", "deleted": "null", "pruned": "", "brief": "", "twice": "second", "later": ""} {
		if have, err := store.ReadAll(t.Context(), s, "prod/"+key, 100); string(have) != want || errors.Is(err, fs.ErrNotExist) != (want == "") {
			t.Errorf("%s is %q, %v; want %q", key, have, err, want)
		}
	}
	if names, err := s.ListNames(t.Context(), "prod/"); !slices.Equal(names, []string{"deleted", "lock", "overwritten", "twice"}) {
		t.Errorf("the names are %q, %v", names, err)
	}
	if locks, err := s.List(t.Context(), "prod/lock/"); len(locks) > 0 || err != nil {
		t.Errorf("a lock of the past is held: %v, %v", locks, err)
	}
	for _, err := range []error{store.WriteAll(t.Context(), s, "prod/a", nil), s.CreateOnce(t.Context(), "prod/a", nil), s.Remove(t.Context(), "prod/twice")} {
		if !errors.Is(err, syscall.EROFS) {
			t.Errorf("a change ends with %v", err)
		}
	}
	if _, isShared := store.As[store.DirectWritable](s); isShared {
		t.Error("a host could read the present")
	}
}

func TestPastExplainsItsErrors(t *testing.T) {
	for want, entries := range map[string][]string{
		"s3:ListBucketVersions":  nil,
		"has no object versions": {listedVersion("Version", "a/manifest.json", "null", "11:00:00", true)},
		"held no backup":         {listedVersion("Version", "a/manifest.json", "v", "13:00:00", true)},
	} {
		if _, err := pastAtNoon(t, entries...).List(t.Context(), "prod/"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v lacks %q", err, want)
		}
	}
}

type versionHistory struct {
	store.Store
	all map[string][]store.Version
}

func (h versionHistory) Versions(context.Context, string) (map[string][]store.Version, error) {
	return h.all, nil
}

func TestTimeBeforeLoss(t *testing.T) {
	type fate struct {
		stored, changed int // minutes
		now             string
	}
	at := func(minute int) time.Time { return time.Date(2026, 3, 10, 0, minute, 0, 0, time.UTC) }
	for name, test := range map[string]struct {
		backups []fate
		want    int // 0 for no advice
	}{
		"pruned":                  {[]fate{{60, 121, "gone"}, {120, 150, "whole"}}, 0},
		"newest removed by hand":  {[]fate{{60, 0, "whole"}, {120, 130, "removed"}}, 0},
		"all removed by hand":     {[]fate{{60, 130, "removed"}, {120, 130, "removed"}}, 0},
		"loss accepted":           {[]fate{{1, 61, "gone"}, {60, 130, "removed"}, {180, 0, "whole"}}, 0},
		"the newest are deleted":  {[]fate{{1, 0, "whole"}, {60, 130, "gone"}, {120, 130, "gone"}}, 120},
		"healthy, not searched":   {[]fate{{60, 130, "gone"}, {9990, 0, "whole"}}, 0},
		"recent, with a loss":     {[]fate{{60, 130, "vanished"}, {9990, 0, "whole"}}, 60},
		"emptied over minutes":    {[]fate{{1, 61, "gone"}, {60, 130, "gone"}, {120, 150, "gone"}}, 120},
		"runs since, and pruning": {[]fate{{60, 130, "gone"}, {120, 131, "gone"}, {180, 241, "gone"}, {240, 0, "whole"}}, 120},
		"a run during the damage": {[]fate{{60, 175, "garbage"}, {120, 185, "gone"}, {180, 190, "garbage"}}, 120},
		"only data are gone":      {[]fate{{60, 0, "damaged"}, {120, 0, "damaged"}, {180, 0, "whole"}}, 120},
		"an old one has vanished": {[]fate{{60, 130, "vanished"}, {120, 0, "whole"}, {180, 0, "whole"}}, 120},
		"an earlier incident":     {[]fate{{60, 70, "garbage"}, {9000, 9010, "garbage"}}, 9000},
	} {
		history := versionHistory{all: map[string][]store.Version{}}
		var present []state.Backup
		var notes []state.Absence
		for _, f := range test.backups {
			id := at(f.stored).Format(state.IDTime) + "-000000"
			versions := []store.Version{{ID: "a", Object: store.Object{Modified: at(f.stored)}}}
			if f.changed > 0 {
				versions = slices.Insert(versions, 0, store.Version{ID: "b", Object: store.Object{Modified: at(f.changed)}, IsDeleteMarker: f.now == "gone" || f.now == "vanished" || f.now == "removed"})
			}
			history.all["prod/"+id+"/manifest.json"] = versions
			switch f.now {
			case "whole":
				present = append(present, state.Backup{ID: id, TakenAt: at(f.stored)})
			case "damaged":
				present = append(present, state.Backup{ID: id, TakenAt: at(f.stored), Problem: &state.Problem{Code: diag.BackupDamaged}})
			case "garbage":
				present = append(present, unreadable(id, "prod", io.ErrUnexpectedEOF))
			case "vanished":
				notes = append(notes, state.Absence{ID: id, Cause: state.AbsenceLost})
			case "removed":
				notes = append(notes, state.Absence{ID: id, Cause: state.AbsenceRemoved})
			}
		}
		want := ""
		if test.want > 0 {
			want = at(test.want).Format(time.RFC3339)
		}
		if have := lastBackupTimeBeforeLoss(t.Context(), history, "prod/", at(10000), func(context.Context) ([]state.Backup, []state.Absence, error) { return present, notes, nil }); have != want {
			t.Errorf("%s: %q, want %q", name, have, want)
		}
	}
}
