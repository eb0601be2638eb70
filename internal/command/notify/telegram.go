package notify

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/telegram"
)

// newTelegramSender returns the sender for a telegram:// URL. It checks the library's HTTP requests itself, because the
// library reports success unless Telegram's API has answered with an error.
func newTelegramSender(u *url.URL) (sender, error) {
	service := new(telegram.Service)
	client := new(errorRecordingClient)
	send, err := initializeService(service, u)
	service.SetHTTPClient(client)
	return func(ctx context.Context, title, body string) error {
		err := send(ctx, title, body)
		return cmp.Or(err, client.failure)
	}, err
}

// errorRecordingClient is an HTTP client that remembers the first failed request.
type errorRecordingClient struct{ failure error }

func (c *errorRecordingClient) Do(request *http.Request) (*http.Response, error) {
	answer, err := safeRedirectHTTPClient.Do(request)
	c.failure = cmp.Or(c.failure, err)
	if c.failure == nil && answer.StatusCode != http.StatusOK {
		c.failure = fmt.Errorf("status %d", answer.StatusCode)
	}
	return answer, err
}
