package notify

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/discord"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/googlechat"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/lark"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/matrix"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/mattermost"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/rocketchat"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/signal"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/slack"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/teams"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/wecom"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/zulip"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/incident/opsgenie"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/incident/pagerduty"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/bark"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/gotify"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/ifttt"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/join"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/mqtt"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/ntfy"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/pushbullet"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/pushover"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/signalgrid"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/sms/twilio"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/specialized/notifiarr"
	"github.com/nicholas-fedor/shoutrrr/pkg/types"
)

// sender sends a title and a body that are already formatted for its service.
type sender func(ctx context.Context, title, body string) error

// senderFactories maps each supported URL scheme to the function that parses such a URL and returns its sender.
//
// This table replaces shoutrrr's router, which would link the library's senders for generic and smtp. Those two can
// execute a text/template, so the linker would keep every exported method of the whole program, about 10 MB. For those
// schemes requeen uses only the library's parsers, and sends the message itself.
var senderFactories = map[string]func(*url.URL) (sender, error){
	"generic":    newWebhookSender,
	"smtp":       newMailSender,
	"bark":       shoutrrrSender[bark.Service],
	"discord":    shoutrrrSender[discord.Service],
	"gotify":     shoutrrrSender[gotify.Service],
	"googlechat": shoutrrrSender[googlechat.Service],
	"hangouts":   shoutrrrSender[googlechat.Service],
	"ifttt":      shoutrrrSender[ifttt.Service],
	"lark":       shoutrrrSender[lark.Service],
	"join":       shoutrrrSender[join.Service],
	"matrix":     shoutrrrSender[matrix.Service],
	"mattermost": shoutrrrSender[mattermost.Service],
	"mqtt":       shoutrrrSender[mqtt.Service],
	"mqtts":      shoutrrrSender[mqtt.Service],
	"notifiarr":  shoutrrrSender[notifiarr.Service],
	"ntfy":       shoutrrrSender[ntfy.Service],
	"opsgenie":   shoutrrrSender[opsgenie.Service],
	"pagerduty":  shoutrrrSender[pagerduty.Service],
	"pushbullet": shoutrrrSender[pushbullet.Service],
	"pushover":   shoutrrrSender[pushover.Service],
	"rocketchat": shoutrrrSender[rocketchat.Service],
	"signal":     shoutrrrSender[signal.Service],
	"signalgrid": shoutrrrSender[signalgrid.Service],
	"slack":      shoutrrrSender[slack.Service],
	"teams":      shoutrrrSender[teams.Service],
	"telegram":   newTelegramSender,
	"twilio":     shoutrrrSender[twilio.Service],
	"wecom":      shoutrrrSender[wecom.Service],
	"zulip":      shoutrrrSender[zulip.Service],
}

// markupOptionByScheme maps a URL scheme to the option that makes its service interpret a message as HTML, Markdown or JSON.
var markupOptionByScheme = map[string]string{"telegram": "parsemode", "ntfy": "markdown", "discord": "json"}

// shoutrrrSender returns the sender for a URL of the shoutrrr service S.
func shoutrrrSender[S any, P interface {
	*S
	types.Service
}](u *url.URL) (sender, error) {
	return initializeService(P(new(S)), u)
}

// initializeService initializes a shoutrrr service from a URL, without the URL's markup option, and returns its sender.
func initializeService(service types.Service, u *url.URL) (sender, error) {
	if option := markupOptionByScheme[u.Scheme]; option != "" {
		u.RawQuery = queryWithoutOption(u.RawQuery, option)
	}
	if err := service.Initialize(u, nil); err != nil {
		return nil, err
	}
	return func(_ context.Context, title, body string) error {
		params := types.Params{}
		if title != "" {
			params.SetTitle(title)
		}
		return service.Send(body, &params)
	}, nil
}

// queryWithoutOption removes an option from a URL's raw query. It leaves the other options exactly as written, because
// services decode them differently.
func queryWithoutOption(query, option string) string {
	return strings.Join(slices.DeleteFunc(strings.Split(query, "&"), func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		name, _ = url.QueryUnescape(name)
		return strings.EqualFold(name, option)
	}), "&")
}
