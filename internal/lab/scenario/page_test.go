//go:build lab

package scenario

import (
	"bufio"
	"html"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
)

// withPage serves the page of requeen ui while use runs. get returns the page at an address relative to the overview.
func (s *swarm) withPage(use func(get func(address string) string)) {
	s.t.Helper()
	ui := s.command(nil, "ui", "-browser=false")
	out, err := ui.StdoutPipe()
	must(s.t, err)
	must(s.t, ui.Start())
	defer func() { _, _ = ui.Process.Signal(os.Interrupt), ui.Wait() }()
	overview, err := bufio.NewReader(out).ReadString('\n')
	must(s.t, err)
	use(func(address string) string {
		request, err := http.NewRequestWithContext(s.ctx, http.MethodGet, strings.TrimSpace(overview)+address, nil)
		must(s.t, err)
		answer, err := http.DefaultClient.Do(request)
		must(s.t, err)
		defer func() { _ = answer.Body.Close() }()
		text, err := io.ReadAll(answer.Body)
		must(s.t, err)
		return string(text)
	})
}

// onPage returns the text that the group of a pattern matches in a page, without its markup.
func (s *swarm) onPage(page, pattern string) string {
	s.t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(page)
	if found == nil {
		_, content, _ := strings.Cut(page, "<main>")
		s.t.Fatalf("nothing matches %s in:\n%s", pattern, content)
	}
	return html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(found[1], ""))
}

// undoesDeletionFromThePage finds a deletion on the application's page, and runs the restore that is offered for it.
func (s *walShop) undoesDeletionFromThePage() {
	s.t.Helper()
	s.sql(`create table "Invoices" as select generate_series(1, 500) n`)
	s.sql(`delete from "Invoices" where n > 20`)
	s.commitsAndAwaitsTheTimer()
	var command string
	s.withPage(func(get func(string) string) {
		application := get("application?name=shop")
		s.onPage(application, `<h3>From .*?<code>(.*?-only=database.shop_db)`)
		transactions := get(s.onPage(application, `href="([^"]*)" data-embed`))
		command = s.onPage(transactions, `Deleted 480 rows of Invoices.*?<code>(.*?)</code>`)
	})
	s.appliesWithoutAlarm(append(strings.Fields(strings.TrimPrefix(command, "requeen apply")), "-approve="+diag.DataReplaced)...)
	if rows := s.sql(`select count(*) from "Invoices"`); rows != "500" {
		s.t.Errorf("after %s the table has %s rows, want 500", command, rows)
	}
	dump := s.does("backup", "dump", "latest", "shop_db", "-database", "postgres", "-table", "Invoices", "-out", "-").stdout
	if !strings.Contains(dump, "\n500\n") {
		s.t.Errorf("the dump of a table with a capital letter lacks its last row:\n%s", dump)
	}
}
