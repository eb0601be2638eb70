package engine

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"
)

// An update of the swarm's objects sends their whole spec back. The vendor's client puts
// the spec into types of its own first, and asks in the newest version that it knows: what
// a newer engine has in a spec beyond that would be erased. What is updated is therefore
// read and written here, in the engine's own newest version and as the engine's own text,
// in which only the change is made.

// whole is an object of the swarm's, with its spec as the engine told it.
type whole[T swarm.Service | swarm.Node | swarm.Swarm] struct {
	known T
	spec  json.RawMessage
}

// UnmarshalJSON reads the object twice: what is known of it, and the text of its spec.
func (w *whole[T]) UnmarshalJSON(text []byte) error {
	var told struct{ Spec json.RawMessage }
	if err := json.Unmarshal(text, &told); err != nil {
		return err
	}
	w.spec = bytes.Clone(told.Spec)
	return json.Unmarshal(text, &w.known)
}

// read gives what the engine says of a path.
func read[T any](ctx context.Context, c *Client, what, path string, query url.Values) (T, error) {
	return call(ctx, c, what, func(ctx context.Context) (T, error) {
		var v T
		text, err := c.ask(ctx, http.MethodGet, path, query, nil)
		if err == nil {
			err = json.Unmarshal(text, &v)
		}
		return v, err
	})
}

// write sends the spec that the engine told, changed to what next has. The version is that
// of the object as it was read.
func write[T swarm.ServiceSpec | swarm.NodeSpec | swarm.Spec](ctx context.Context, c *Client, what, path string, version swarm.Version, query url.Values, told json.RawMessage, next T) error {
	spec, err := carry(told, next)
	if err != nil {
		return &Error{Call: what, Cause: err}
	}
	query.Set("version", version.String())
	return c.do(ctx, what, func(ctx context.Context) error {
		_, err := c.ask(ctx, http.MethodPost, path, query, spec)
		return err
	})
}

// ask makes one request in the engine's newest version. Its errors read as the vendor's
// client words them.
func (c *Client) ask(ctx context.Context, method, path string, query url.Values, body []byte) ([]byte, error) {
	return c.askWith(ctx, http.Header{}, method, path, query, body)
}

func (c *Client) askWith(ctx context.Context, header http.Header, method, path string, query url.Values, body []byte) ([]byte, error) {
	sharedReadsOf(ctx).forgetUpdated(path)
	at := url.URL{Scheme: "http", Host: client.DummyHost, Path: "/v" + c.newest + path, RawQuery: query.Encode()}
	req, err := http.NewRequestWithContext(ctx, method, at.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header = header
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := c.api.HTTPClient().Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode < http.StatusBadRequest {
		return text, err
	}
	var said struct{ Message string }
	if json.Unmarshal(text, &said) != nil || said.Message == "" {
		said.Message = fmt.Sprintf("%s %s", resp.Status, text)
	}
	return nil, errors.New("Error response from daemon: " + said.Message)
}

// carry makes in the text told the change that leads from what is known of it to next. The
// text may hold more.
func carry[T any](told json.RawMessage, next T) (json.RawMessage, error) {
	if len(told) == 0 {
		told = json.RawMessage("{}")
	}
	var known T
	if err := json.Unmarshal(told, &known); err != nil {
		return nil, err
	}
	return carryChange(told, known, next)
}

// carryChange makes the change from known to next in the text told.
func carryChange[T any](told json.RawMessage, known, next T) (json.RawMessage, error) {
	was, err := json.Marshal(known)
	if err != nil {
		return nil, err
	}
	is, err := json.Marshal(next)
	if err != nil {
		return nil, err
	}
	return carried(told, was, is)
}

// carried is carry for any part of the text. Objects are changed field by field, and
// everything else, lists among it, is replaced as one.
func carried(told, was, is json.RawMessage) (json.RawMessage, error) {
	if bytes.Equal(was, is) {
		return told, nil
	}
	inTold, inWas, inIs := fieldsOf(told), fieldsOf(was), fieldsOf(is)
	if inTold == nil || inWas == nil || inIs == nil {
		return is, nil
	}
	for name := range inWas {
		if _, stays := inIs[name]; !stays {
			delete(inTold, name)
		}
	}
	for name, value := range inIs {
		if bytes.Equal(inWas[name], value) {
			continue
		}
		next, err := carried(inTold[name], inWas[name], value)
		if err != nil {
			return nil, err
		}
		inTold[name] = next
	}
	return json.Marshal(inTold)
}

// fieldsOf gives the fields of an object, and nil for what is none.
func fieldsOf(text json.RawMessage) map[string]json.RawMessage {
	var fields map[string]json.RawMessage
	if json.Unmarshal(text, &fields) != nil {
		return nil
	}
	return fields
}
