package schema

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
)

// These constants are the values of Notify.On: the results of a run that can trigger a notification.
const (
	NotifyFailure = "failure"
	NotifySuccess = "success"
)

// Notify is the notify block of a backup, which says where the results of its runs are sent. Load does not validate the
// URLs, because a wrong URL must not prevent a backup.
type Notify struct {
	URLs      []Secret // shoutrrr URLs for messages; one without a value on this machine is not Known
	On        []string // the results that trigger a message, sorted; nil means NotifyFailure
	Heartbeat Secret   // an http or https URL that is requested after each good backup
	Range     diag.Range
	// URLVariables and HeartbeatVariables are the sorted names of the environment variables that the attributes urls
	// and heartbeat read directly.
	URLVariables, HeartbeatVariables []string `json:"-"`
}

// OnSuccess reports whether a message is sent for each successful backup. Failures always cause a message.
func (n *Notify) OnSuccess() bool { return slices.Contains(n.On, NotifySuccess) }

var notifySpec = &blockSpec{
	name: "notify", count: "at most one",
	doc:    "Sends a message when a backup fails, and a heartbeat when it succeeds.",
	effect: "[Notifications](../how-to/monitoring.md#notifications) has examples. To try it, type `requeen notify test`.",
	misuse: []string{"neither urls nor heartbeat"},
	attrs: []attrSpec{
		{name: "urls", typ: "list of strings", def: "none", secret: true,
			doc: "Where to send messages: `ntfy://…`, `slack://…`, `telegram://…`, `smtp://…`, `generic+https://…` " +
				"and any other shoutrrr URL. They are always sensitive, so take them from `env()`. If one is wrong " +
				"or not set, a run prints a warning, and still makes its backup."},
		{name: "on", typ: "list of strings", def: `["failure"]`,
			doc:    "With `\"success\"`, every good backup gets a message too. Failures always get one.",
			misuse: []string{`anything but "failure" and "success"`, "an empty list"}},
		{name: "heartbeat", typ: "string", def: "none", secret: true,
			doc: "An `https://` or `http://` URL that is requested after each good backup. The service behind it " +
				"alerts you when the requests stop. It is always sensitive."},
	},
	example: `notify {
  urls      = [env("ALERT_URL")]
  heartbeat = env("HEARTBEAT_URL")
}`,
}

func (l *loader) readNotify(c *content) *Notify {
	n := &Notify{Range: toRange(c.def), On: l.readNotifyOn(c)}
	firstDiagnostic := len(l.diags)
	firstVariable := len(l.environmentAsked)
	urls := l.value(c, "urls", cty.List(cty.String), scope{})
	n.URLVariables = lists.SortedUnique(l.environmentAsked[firstVariable:])
	firstVariable = len(l.environmentAsked)
	if urls.ok {
		n.URLs = l.toSecretURLs(urls.val)
		l.warnIfSecretMissing(field[string]{at: urls.at, ok: !urls.known, unset: urls.unset}, "urls")
	}
	heartbeat := l.value(c, "heartbeat", cty.String, scope{})
	n.HeartbeatVariables = lists.SortedUnique(l.environmentAsked[firstVariable:])
	if heartbeat.ok {
		n.Heartbeat = l.toSecretURL(heartbeat.val)
		l.warnIfSecretMissing(
			field[string]{at: heartbeat.at, ok: !n.Heartbeat.Known(), unset: heartbeat.unset}, "heartbeat")
	}
	for i := firstDiagnostic; i < len(l.diags); i++ {
		l.diags[i].Snippet = redacted // the quoted line may contain a secret URL
	}
	hasURLs := urls.present && (!urls.ok || len(n.URLs) > 0)
	if !hasURLs && !heartbeat.present {
		l.err(c.def, "notify without a URL", "The notify block has neither urls nor heartbeat, so nobody would be notified.",
			`Write urls = [env("ALERT_URL")], or remove the block.`)
	}
	return n
}

func (l *loader) readNotifyOn(c *content) []string {
	const remedy = `Write on = ["failure"] or on = ["failure", "success"].`
	on := l.strs(c, "on", scope{})
	if on.ok && len(on.val) == 0 {
		l.err(on.at, "Empty list of results", "on names no result.", remedy)
	}
	l.onceEach(c, "on", on)
	for i, result := range on.val {
		if result != NotifyFailure && result != NotifySuccess {
			l.err(itemRange(c.attrs["on"].Expr, i, len(on.val)), "Unknown result",
				fmt.Sprintf("%q is not a result of a run.", result), remedy)
		}
	}
	return slices.Sorted(slices.Values(on.val))
}

// toSecretURLs converts a list of URLs to secrets. A list whose value is unknown yields one unknown secret.
func (l *loader) toSecretURLs(list cty.Value) (urls []Secret) {
	if !list.IsKnown() {
		return []Secret{UnknownSecret()}
	}
	for _, item := range list.AsValueSlice() {
		urls = append(urls, l.toSecretURL(item))
	}
	return urls
}

// toSecretURL converts a URL to a secret, and trims the whitespace that pasting may leave around it. A null or empty
// URL yields an unknown secret.
func (l *loader) toSecretURL(v cty.Value) Secret {
	if !v.IsKnown() || v.IsNull() {
		return UnknownSecret()
	}
	l.secret(v)
	if text := strings.Trim(v.AsString(), "\ufeff \t\r\n"); text != "" {
		return NewSecret(text)
	}
	return UnknownSecret()
}

// writeNotify writes a notify block as HCL, with calls of env() in place of its secret URLs. If the options name no
// environment variable for any of the URLs, it writes a comment instead.
func (w *sourceWriter) writeNotify(n *Notify, o SourceOptions) {
	if n == nil {
		return
	}
	hasURLs := len(n.URLs) > 0 && o.NotifyVariable != ""
	hasHeartbeat := n.Heartbeat.Set() && o.HeartbeatVariable != ""
	if !hasURLs && !hasHeartbeat {
		w.comment("", "notify is left out, because its URLs are secrets:\nnotify { urls = [env(\"ALERT_URL\")] }")
		return
	}
	in := &sourceWriter{}
	if hasURLs {
		in.line("urls", "[env("+strconv.Quote(o.NotifyVariable)+")]")
	}
	in.texts("on", n.On)
	if hasHeartbeat {
		in.line("heartbeat", "env("+strconv.Quote(o.HeartbeatVariable)+")")
	}
	w.nested("notify", in)
}
