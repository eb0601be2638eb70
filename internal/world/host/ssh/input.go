package ssh

import (
	"io"
	"syscall"
)

const (
	// pipeEnlargementThresholdBytes is the number of bytes after which the pipe of a command's input or output is enlarged.
	// Smaller transfers keep the default size, because Linux allows a user only 64 enlarged pipes.
	pipeEnlargementThresholdBytes = 4 << 20
	// BulkCopyBufferBytes is the buffer size, in bytes, with which a command's large input or output is copied.
	BulkCopyBufferBytes = 256 << 10
)

// copyInputToPipe copies input into a command's pipe until the input ends or the pipe is closed. It enlarges the pipe
// once the input turns out to be large.
func copyInputToPipe(pipe io.Writer, input io.Reader) {
	to := struct{ io.Writer }{pipe} // The wrapper hides ReadFrom, which would use its own buffer.
	n, err := io.CopyBuffer(to, io.LimitReader(input, pipeEnlargementThresholdBytes), make([]byte, pipeSize))
	if err != nil || n < pipeEnlargementThresholdBytes {
		return
	}
	if file, is := pipe.(syscall.Conn); is {
		EnlargePipeBuffer(file)
	}
	_, _ = io.CopyBuffer(to, struct{ io.Reader }{input}, make([]byte, BulkCopyBufferBytes))
}
