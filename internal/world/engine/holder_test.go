package engine

import (
	"errors"
	"strings"
	"testing"
)

func TestErrorsHoldNoOptionOfAVolume(t *testing.T) {
	options := map[string]string{"type": "cifs", "device": "//nas/a", "o": "username=me,password=s3=cret,ro", "token": "t0ken"}
	got := redactVolumeOptions(errors.New("mount cifs, data: addr=10.0.0.1,password=s3=cret: plugin says s3=cret, t0ken: permission denied"), options).Error()
	if strings.Contains(got, "cret") || strings.Contains(got, "t0ken") || !strings.HasSuffix(got, "permission denied") {
		t.Errorf("the error is %q", got)
	}
}
