package drill

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/internal/world/effects/drill"
	"github.com/requeen/requeen/schema"
)

func TestTheSandboxExcusesOnlyItsOwnFailures(t *testing.T) {
	var web, db, proxy, worker drill.Workload
	web.Name, db.Name, db.IsDatabase, proxy.DeniedHostResources = "web", "db", true, []string{"/var/run/docker.sock"}
	logs := map[string][]string{"web": {"getaddrinfo EAI_AGAIN private"}, "db": {"private: network is unreachable"}}
	for name, c := range map[string]struct {
		found      *drillProblem
		notStarted []string
		result     string
		isCertain  bool
	}{
		"a crash":                 {workloadFailure("down", worker), nil, state.ProofFailed, false},
		"the internet":            {workloadFailure("down", web), nil, state.ProofInconclusive, false},
		"the socket":              {workloadFailure("down", proxy), nil, state.ProofInconclusive, false},
		"a crashed neighbour":     {workloadFailure("down", web, worker), nil, state.ProofFailed, false},
		"a database":              {workloadFailure("down", web, db), []string{"vpn"}, state.ProofFailed, true},
		"a privileged neighbour":  {workloadFailure("down", worker), []string{"vpn"}, state.ProofInconclusive, false},
		"only a part was started": {nil, []string{"vpn"}, state.ProofInconclusive, false},
	} {
		if got := discountSandboxCauses(c.found, logs, c.notStarted); got.result != c.result || got.isNotCausedBySandbox != c.isCertain || strings.Contains(got.unencryptedReason, "private") {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestARedirectStaysInTheSandbox(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("X-Forwarded-Proto") != "https":
			http.Redirect(w, r, "https://"+r.Context().Value(http.LocalAddrContextKey).(net.Addr).String()+r.URL.Path, http.StatusFound)
		case r.URL.Path == "/products":
			_, _ = io.WriteString(w, "a teapot")
		default:
			http.Error(w, "a teapot", http.StatusInternalServerError)
		}
	}))
	defer server.Close()
	dial := func(context.Context) (net.Conn, error) { return net.Dial("tcp", server.Listener.Addr().String()) }
	for page, passes := range map[[2]string]bool{{"/products", "teapot"}: true, {"/products", "kettle"}: false, {"", "teapot"}: false} {
		if err := checkPageContainsText(t.Context(), dial, page[0], page[1]); (err == nil) != passes {
			t.Errorf("%v: %v", page, err)
		}
	}
}

func TestABackupWithUnreadDataHasNotPassed(t *testing.T) {
	var out strings.Builder
	s := New(workspacetest.With(t, &schema.Config{}))
	s.Out = &out
	s.showDrill(state.Backup{ID: "b"}, state.Drill{Data: []state.DrillData{{Source: "volume.a", Untried: "the storage is away"}}}, "")
	if !strings.HasPrefix(out.String(), "Backup b did not pass") {
		t.Error(out.String())
	}
}

func TestRuinedDataProveNothing(t *testing.T) {
	d := drillRun{selection: &drill.RestoreSelection{Backup: state.Backup{Data: []state.BackupData{{Kind: state.DataVolume, Name: "db"}}}}}
	if got := d.finalProblemOfAttempt(t.Context(), nil); got != nil {
		t.Errorf("a good copy: %+v", got)
	}
	d.selection.Backup.Data[0].Suspect = "has 0 of 900 rows left"
	if got := d.finalProblemOfAttempt(t.Context(), nil); got == nil || got.result != state.ProofInconclusive {
		t.Errorf("a ruined copy: %+v", got)
	}
}

func TestFailedRestoreIsJudgedWhateverItsWords(t *testing.T) {
	workload := func(kind, name string) drill.Workload {
		return drill.Workload{Kind: kind, Application: state.Application{Name: name}}
	}
	d := drillRun{selection: &drill.RestoreSelection{WorkloadsToStart: []drill.Workload{
		workload("service", "db"), workload("container", "db"), workload("service", "web"), workload("container", "cache")}}}
	found := d.problemFromRestoreError(t.Context(), &apply.RunError{Diag: diag.Diagnostic{Code: diag.ServicesDown, Detail: "Service web does not run"},
		Err: &apply.NotBackError{Down: []journal.Workload{{Name: "db"}, {Name: "cache", Node: "m1"}}}})
	if ids := lists.Map(found.failedWorkloads, drill.Workload.ID); found.result != state.ProofFailed || !slices.Equal(ids, []string{"service.db", "container.cache"}) {
		t.Errorf("%s because of %q", found.result, ids)
	}
}

func TestOnlyFailedLookupsCountAsOffline(t *testing.T) {
	for line, want := range map[string]bool{"socket.gaierror: [Errno -3] Try again": true, "getaddrinfo failed: Try again": true,
		`host not found in upstream "git"`: true, "wrong password: try again": false} {
		if networkErrorPattern.MatchString(line) != want {
			t.Error(line)
		}
	}
}

func TestAProofNamesOnlyComparedContent(t *testing.T) {
	compared := map[databaseKey]drill.RowComparison{{application: "carts"}: {FoundKeyCount: 500}, {application: "empty"}: {}, {application: "shop"}: {IntactTableCount: 1}}
	for want, own := range map[string][]string{"": {"empty"}, "1 table and 500 keys of carts": {"shop", "carts"}} {
		d := drillRun{drillRequest: drillRequest{Application: own[0], ExpectedURLPath: "/"}, selection: &drill.RestoreSelection{RequiredApplications: own}, rowComparisons: compared}
		if got := d.describeCheckedContent(); got != want {
			t.Errorf("%v: %q", own, got)
		}
	}
}
