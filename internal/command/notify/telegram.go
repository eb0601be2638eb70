package notify

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/telegram"
)

// newTelegram watches the library's requests. It reports success unless Telegram itself has answered with an error.
func newTelegram(u *url.URL) (sender, error) {
	service, client := new(telegram.Service), new(watchedClient)
	send, err := prepare(service, u)
	service.SetHTTPClient(client)
	return func(ctx context.Context, title, body string) error {
		err := send(ctx, title, body)
		return cmp.Or(err, client.failure)
	}, err
}

// watchedClient keeps the first failure of its requests.
type watchedClient struct{ failure error }

func (c *watchedClient) Do(request *http.Request) (*http.Response, error) {
	answer, err := webClient.Do(request)
	c.failure = cmp.Or(c.failure, err)
	if c.failure == nil && answer.StatusCode != http.StatusOK {
		c.failure = fmt.Errorf("status %d", answer.StatusCode)
	}
	return answer, err
}
