package notify

import (
	"context"
	"errors"
	"time"

	"github.com/requeen/requeen/internal/base/parallel"
)

// TotalDeliveryTimeout is how long all deliveries of one run may take together.
const TotalDeliveryTimeout = 15 * time.Second

// Delivery sends one message or heartbeat to one service.
type Delivery func(context.Context) error

// MessageDelivery returns a Delivery that sends m to the service at url.
func MessageDelivery(url string, m Message) Delivery {
	return func(ctx context.Context) error {
		if err := ValidateURL(url); err != nil {
			return err
		}
		send, err := newSender(url)
		for _, part := range m.splitByLength() {
			if title, body := part.titleAndBodyForService(SupportedServiceScheme(url)); err == nil {
				err = send(ctx, title, body)
			}
		}
		return secretFreeDeliveryError(err)
	}
}

// DeliverInParallel runs all deliveries in parallel, and returns their errors in the same order. It does not wait for deliveries
// that are still running when the context is done.
func DeliverInParallel(ctx context.Context, deliveries []Delivery) []error {
	return parallel.Map(deliveries, parallel.Unlimited, func(deliver Delivery) error {
		done := make(chan error, 1)
		go func() { done <- callWithRecover(func() error { return deliver(ctx) }) }()
		select {
		case err := <-done:
			return err
		case <-ctx.Done():
			return errTimeout
		}
	})
}

// callWithRecover calls f, and converts a panic to an error. The error omits the panic's value, which may contain a
// URL.
func callWithRecover(f func() error) (err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("the code for this service crashed")
		}
	}()
	return f()
}
