package notify

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/command/notify/notifytest"
)

// odd has names that would be markup, mentions or headers.
var odd = Message{Title: "prod: failed\r\nBcc: x@example.com", Lines: []string{"On <b>w1</b>: @everyone <!channel> a@here [x](y) *a* __b__ `c`\nnext", "volume.shop_db@w1"}}

const (
	oddTitle   = "prod: failed Bcc: x@example.com"
	oddLiteral = "On <b>w1</b>: (at)everyone <!channel> a(at)here [x](y) *a* __b__ `c` next\nvolume.shop_db@w1"
	oddDefused = "On ‹b›w1‹/b›: (at)everyone ‹!channel› a(at)here (x)(y) ∗a∗ ˍˍbˍˍ 'c' next\nvolume.shop_db@w1"
)

func sendOne(t *testing.T, r *notifytest.Receiver, url string) notifytest.Received {
	t.Helper()
	if err := MessageDelivery(url, odd)(t.Context()); err != nil {
		t.Fatal(err)
	}
	got := r.Take()
	if len(got) != 1 {
		t.Fatalf("%d messages arrived", len(got))
	}
	return got[0]
}

func TestWebhook(t *testing.T) {
	r := notifytest.HTTP(t)
	got := sendOne(t, r, "generic+http://"+r.Address+"/hook?key=1&@Authorization=Bearer%20x")
	if got.Target != "POST /hook?key=1" || got.Body != oddTitle+"\n"+oddDefused || got.Header.Get("Authorization") != "Bearer x" {
		t.Errorf("as text: %+v", got)
	}
	got = sendOne(t, r, "generic://"+r.Address+"/hook?disabletls=yes&template=json&messagekey=text&$room=ops")
	var fields struct{ Title, Text, Room string }
	if err := json.Unmarshal([]byte(got.Body), &fields); err != nil || fields.Title != oddTitle || fields.Text != oddTitle+"\n"+oddDefused || fields.Room != "ops" {
		t.Errorf("as JSON: %v: %+v", err, got)
	}
}

func TestNtfy(t *testing.T) {
	r := notifytest.HTTP(t)
	got := sendOne(t, r, "ntfy://"+r.Address+"/topic?scheme=http&Markdown=yes")
	if got.Target != "POST /topic" || got.Header.Get("Title") != oddTitle || got.Body != oddLiteral || !strings.HasPrefix(got.Header.Get("Content-Type"), "text/plain") {
		t.Errorf("%+v", got)
	}
}

func TestMail(t *testing.T) {
	r := notifytest.SMTP(t)
	url := "smtp://me:hunter2@" + r.Address + "/?usehtml=yes&from=rq@example.com&to="
	got := sendOne(t, r, url+"ops+swarm@example.com")
	if got.Header.Get("Subject") != oddTitle || got.Header.Get("Bcc") != "" || got.Body != oddLiteral+"\n" || !strings.HasPrefix(got.Header.Get("Content-Type"), "text/plain") {
		t.Errorf("%+v", got)
	}
	if !strings.Contains(got.Target, "AUTH PLAIN AG1lAGh1bnRlcjI=") || !strings.Contains(got.Target, "RCPT TO:<ops+swarm@example.com>") {
		t.Errorf("the session was:\n%s", got.Target)
	}
	err := MessageDelivery(url+"refuse@example.com,ops@example.com", odd)(t.Context())
	if err == nil || !strings.HasSuffix(err.Error(), "status 550") || len(r.Take()) != 1 {
		t.Errorf("with one recipient refused: %v", err)
	}
	if err := MessageDelivery(url+"ops@example.com&requirestarttls=yes", odd)(t.Context()); err == nil || len(r.Take()) != 0 {
		t.Errorf("without the TLS that is required: %v", err)
	}
}

func TestMailWithTLS(t *testing.T) {
	const mailbox = "/?from=rq@example.com&to=ops@example.com"
	for option, login := range map[string]string{"": "STARTTLS\nEHLO localhost\nAUTH LOGIN", "&encryption=ImplicitTLS": "AUTH PLAIN"} {
		r := notifytest.SecureSMTP(t, option != "")
		url := "smtp://me:hunter2@" + r.Address + mailbox + option
		if err := MessageDelivery(url, odd)(t.Context()); err == nil || !strings.Contains(err.Error(), "certificate") {
			t.Errorf("%q, with a certificate that is not trusted: %v", option, err)
		}
		if got := sendOne(t, r, url+"&skiptlsverify=yes"); !strings.Contains(got.Target, login) {
			t.Errorf("%q: the session was:\n%s", option, got.Target)
		}
	}
	if err := MessageDelivery("smtp://"+notifytest.SMTP(t).Address+mailbox+"&encryption=ExplicitTLS", odd)(t.Context()); err == nil {
		t.Error("a mail has gone out in clear, though its URL asks for TLS")
	}
}

func TestRedirectToALoginPageIsNoDelivery(t *testing.T) {
	page := notifytest.HTTP(t)
	proxy := httptest.NewServer(http.RedirectHandler("http://"+page.Address+"/login", http.StatusFound))
	t.Cleanup(proxy.Close)
	if err := MessageDelivery("generic+"+proxy.URL, odd)(t.Context()); err == nil || !strings.Contains(err.Error(), "redirects") {
		t.Errorf("the message is lost, and the error is %v", err)
	}
	err := HeartbeatDelivery(proxy.URL + "/hunter2")(t.Context())
	if got := page.Take(); err != nil || len(got) != 1 || got[0].Header.Get("Referer") != "" {
		t.Errorf("a heartbeat that is redirected: %v, %+v", err, got)
	}
}

func TestTelegramOutOfReach(t *testing.T) {
	network := http.DefaultTransport
	t.Cleanup(func() { http.DefaultTransport = network })
	http.DefaultTransport = &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("network is unreachable")
	}}
	if err := MessageDelivery("telegram://1:abc@telegram?chats=1", odd)(t.Context()); err == nil || !strings.Contains(err.Error(), "no route") {
		t.Errorf("nothing was sent, and the error is %v", err)
	}
}

// answering stands in for the network, since these services have fixed addresses.
type answering func(*http.Request)

func (f answering) RoundTrip(q *http.Request) (*http.Response, error) {
	f(q)
	w := httptest.NewRecorder()
	_, _ = w.WriteString(`{"ok":true}`)
	return w.Result(), nil
}

func TestTelegramShowsNoMarkup(t *testing.T) {
	var sent struct {
		Text string
		Mode string `json:"parse_mode"`
	}
	network := http.DefaultTransport
	t.Cleanup(func() { http.DefaultTransport = network })
	http.DefaultTransport = answering(func(q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		_ = json.Unmarshal(body, &sent)
	})
	for _, mode := range []string{"", "&parsemode=HTML", "&ParseMode=MarkdownV2", "&parse%6dode=Markdown"} {
		if err := MessageDelivery("telegram://1:abc@telegram?chats=1"+mode, odd)(t.Context()); err != nil {
			t.Fatal(err)
		}
		if sent.Mode != "HTML" || !strings.Contains(sent.Text, "On &lt;b&gt;w1&lt;/b&gt;: (at)everyone") {
			t.Errorf("%s: %+v", mode, sent)
		}
	}
}

func TestFailuresCostOneDeadlineAndQuoteNoURL(t *testing.T) {
	r := notifytest.HTTP(t)
	closed := httptest.NewServer(nil)
	closed.Close()
	cases := []struct {
		send Delivery
		want string
	}{
		{MessageDelivery("ntfy://"+r.Address+"/hang-hunter2?scheme=http", odd), "in time"},
		{MessageDelivery("generic+http://"+r.Address+"/hang-hunter2", odd), "in time"},
		{MessageDelivery("smtp://"+r.Address+"/?from=a@example.com&to=hunter2@example.com", odd), "in time"},
		{MessageDelivery("generic+http://"+r.Address+"/refuse-hunter2", odd), "status 403"},
		{MessageDelivery("ntfy://"+r.Address+"/refuse-hunter2?scheme=http", odd), "the service"},
		{MessageDelivery("generic+https://"+r.Address+"/hunter2", odd), "TLS"},
		{HeartbeatDelivery(closed.URL + "/hunter2"), "refused the connection"},
		{func(context.Context) error { panic("hunter2") }, "crashed"},
	}
	all := []Delivery{HeartbeatDelivery("http://" + r.Address + "/beat")}
	for _, c := range cases {
		all = append(all, c.send)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	errs := DeliverInParallel(ctx, all)
	if got := r.Take(); errs[0] != nil || len(got) != 1 || got[0].Target != "GET /beat" {
		t.Errorf("the heartbeat beside them: %v, %v", errs[0], got)
	}
	for i, c := range cases {
		if err := errs[i+1]; err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("case %d: %v, want %q", i, err, c.want)
		}
	}
}

func TestWrongURLs(t *testing.T) {
	for raw, want := range map[string]string{
		"https://host.example/hunter2":      "plain web address",
		"hunter2://host.example/topic":      "known service",
		"hunter2":                           "known service",
		"logger://hunter2":                  "known service",
		"ntfy://host.example/a hunter2":     "a space",
		"ntfy://host.example/a\nhunter2":    "line break",
		`"ntfy://host.example/hunter2"`:     "not a URL",
		"smtp://me:hunter2/x@host.example/": "not a URL",
		"smtp://me:hunter2@host.example/":   "missing",
		"telegram://hunter2@telegram":       "missing",
		"ntfy://host.example/t?hunter2=1":   "missing",
	} {
		var wrong *URLError
		if !errors.As(ValidateURL(raw), &wrong) || !strings.Contains(wrong.Problem, want) || wrong.Remedy == "" || strings.Contains(wrong.Problem+wrong.Remedy, "hunter2") {
			t.Errorf("%q: %+v", raw, wrong)
		}
	}
	if ValidateHeartbeatURL("host.example/ping") == nil || ValidateHeartbeatURL("https://host.example/ping") != nil {
		t.Error("a heartbeat needs its scheme, and no more")
	}
}

func TestCheckContactsNothing(t *testing.T) {
	r := notifytest.HTTP(t)
	for scheme := range senderFactories {
		for _, query := range []string{"", "?disabletls=yes"} {
			_ = ValidateURL(scheme + "://" + url.UserPassword("me", "hunter2").String() + "@" + r.Address + "/x" + query)
		}
	}
	if got := r.Take(); len(got) > 0 {
		t.Errorf("%+v", got)
	}
}

// The router would link senders that make the program 10 MB larger, see senderFactories.
func TestRouterIsNotLinked(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".").Output()
	if err != nil || strings.Contains(string(out), "shoutrrr/pkg/router") {
		t.Errorf("%v:\n%s", err, out)
	}
}
