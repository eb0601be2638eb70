package s3

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store/object"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

func TestLostReplies(t *testing.T) {
	defer func(d time.Duration) { object.Pause = d }(object.Pause)
	object.Pause = time.Millisecond
	var loss storetest.ReplyLoss
	s := s3Store(t, loss.WrapHandler(&storetest.FakeS3Server{Objects: map[string][]byte{}}).ServeHTTP)
	storetest.RunLostReplies(t, s, &loss)
}
