package notify

import (
	"context"
	"errors"
	"time"

	"github.com/requeen/requeen/internal/base/parallel"
)

// Deadline is how long all deliveries of one run may take together.
const Deadline = 15 * time.Second

// Delivery is one request to one service.
type Delivery func(context.Context) error

// To returns the delivery of a message to a service's URL.
func To(url string, m Message) Delivery {
	return func(ctx context.Context) error {
		if err := Check(url); err != nil {
			return err
		}
		send, err := locate(url)
		for _, part := range m.parts() {
			if title, body := part.format(Scheme(url)); err == nil {
				err = send(ctx, title, body)
			}
		}
		return cause(err)
	}
}

// Deliver makes all deliveries side by side, and returns the error of each. It does not
// wait for those that are unfinished when the context ends.
func Deliver(ctx context.Context, deliveries []Delivery) []error {
	return parallel.Map(deliveries, parallel.All, func(deliver Delivery) error {
		done := make(chan error, 1)
		go func() { done <- guarded(func() error { return deliver(ctx) }) }()
		select {
		case err := <-done:
			return err
		case <-ctx.Done():
			return errSlow
		}
	})
}

// guarded turns a panic into an error. Its value is left out, since it may quote a URL.
func guarded(f func() error) (err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("the code for this service crashed")
		}
	}()
	return f()
}
