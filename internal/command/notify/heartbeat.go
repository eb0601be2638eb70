package notify

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
)

// HeartbeatDelivery returns a Delivery that requests the URL of a monitoring service, which raises an alarm when the
// requests stop.
func HeartbeatDelivery(url string) Delivery {
	return func(ctx context.Context) error {
		if err := ValidateHeartbeatURL(url); err != nil {
			return err
		}
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
		if err != nil {
			return secretFreeDeliveryError(err)
		}
		answer, err := doRequestExpectingSuccess(request)
		if err != nil {
			return secretFreeDeliveryError(err)
		}
		return checkHeartbeatWasCounted(answer)
	}
}

// checkHeartbeatWasCounted returns an error if the body of a successful response says that the heartbeat was not counted.
// Healthchecks says so in plain text, and Uptime Kuma in JSON.
func checkHeartbeatWasCounted(answer []byte) error {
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
