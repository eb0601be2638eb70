package notify

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
)

// Heartbeat returns the request of a dead man's switch.
func Heartbeat(url string) Delivery {
	return func(ctx context.Context) error {
		if err := CheckHeartbeat(url); err != nil {
			return err
		}
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
		if err != nil {
			return cause(err)
		}
		answer, err := answerTo(request)
		if err != nil {
			return cause(err)
		}
		return heartbeatRefusal(answer)
	}
}

// heartbeatRefusal returns an error if an answer with a good status says that the request did not count.
// Healthchecks says so in words, and Uptime Kuma in JSON.
func heartbeatRefusal(answer []byte) error {
	switch strings.ToLower(strings.TrimSpace(string(answer))) {
	case "ok (not found)":
		return errors.New("the service has no check with this URL, so it will never raise an alarm")
	case "ok (rate limited)":
		return errors.New("the service ignored the heartbeat, because it received too many requests")
	}
	var result struct {
		OK *bool `json:"ok"`
	}
	if json.Unmarshal(answer, &result) == nil && result.OK != nil && !*result.OK {
		return errors.New("the service did not count the heartbeat. Its monitor may be missing or paused")
	}
	return nil
}
