package ssh

import (
	"io"
	"syscall"
)

const (
	// bulkInput is the size from which an input or an output gets a wide pipe. A user may have only 64 of those.
	bulkInput = 4 << 20
	// BulkWrite is the largest piece in which such an input is passed on.
	BulkWrite = 256 << 10
)

// feed copies a command's input into its pipe, until one of them ends.
func feed(pipe io.Writer, input io.Reader) {
	to := struct{ io.Writer }{pipe} // without ReadFrom, which has its own buffer
	if n, err := io.CopyBuffer(to, io.LimitReader(input, bulkInput), make([]byte, pipeSize)); err != nil || n < bulkInput {
		return
	}
	if file, is := pipe.(syscall.Conn); is {
		WidenPipe(file)
	}
	_, _ = io.CopyBuffer(to, struct{ io.Reader }{input}, make([]byte, BulkWrite))
}
