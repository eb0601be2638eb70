package host

import (
	"context"
	"io"
	"sync"
)

// confirmation is what a script reads that is about to stop an engine, see confirm in guard.sh:
// a line where the run may still act, and nothing where it may not.
type confirmation struct {
	ctx    context.Context
	cancel context.CancelFunc
	look   func(context.Context) error
	asked  *word

	mu   sync.Mutex // held while it is read
	said bool
	no   error
}

func newConfirmation(ctx context.Context, look func(context.Context) error) *confirmation {
	c := &confirmation{look: look, asked: newWord("requeen-ready")}
	c.ctx, c.cancel = context.WithCancel(ctx)
	return c
}

// Read waits for the host's question and answers it once.
func (c *confirmation) Read(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.said {
		return 0, io.EOF
	}
	select {
	case <-c.asked.heard:
	case <-c.ctx.Done():
		return 0, context.Cause(c.ctx)
	}
	if c.look != nil {
		if err := c.look(c.ctx); err != nil {
			if c.ctx.Err() == nil { // else the host has ended the command, and says why
				c.no = err
			}
			return 0, err
		}
	}
	c.said = true
	return copy(p, "begin\n"), nil
}

// end gives err, the command's, or why the run may not act. A look that is under way has ended
// then.
func (c *confirmation) end(err error) error {
	c.cancel()
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil && c.no != nil {
		return c.no
	}
	return err
}
