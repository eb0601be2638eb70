package engine

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/runlog"
)

func TestEveryCallIsLogged(t *testing.T) {
	var log strings.Builder
	defer runlog.To(&log, func(err error) { t.Error(err) })()
	c, err := New(func(context.Context) (net.Conn, error) { return nil, errors.New("no way there") })
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.Node = "m1"
	if c.Ping(t.Context()) == nil {
		t.Error("it answered")
	}
	if _, err := c.Info(t.Context()); err == nil {
		t.Error("it answered")
	}
	for _, want := range []string{"s engine m1: ping: error: ping: the engine can't be reached: no way there\n", "s engine m1: info: error: info: the engine can't be reached: no way there\n"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("%q is missing in\n%s", want, log.String())
		}
	}
}
