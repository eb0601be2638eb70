package sftp

import (
	"encoding/binary"
	"io"
)

// packetLengthBytes is the size of the length with which each SFTP packet begins.
const packetLengthBytes = 4

// packetWriter passes each SFTP packet on in one write. The client writes a packet's header and its payload separately,
// and ssh would wake up for each, and send the header in a network packet of its own.
type packetWriter struct {
	io.WriteCloser
	packet []byte // the part of the current packet that has been written
}

func (w *packetWriter) Write(p []byte) (int, error) {
	w.packet = append(w.packet, p...)
	if len(w.packet) < packetLengthBytes || len(w.packet) < packetLengthBytes+int(binary.BigEndian.Uint32(w.packet)) {
		return len(p), nil
	}
	_, err := w.WriteCloser.Write(w.packet)
	w.packet = w.packet[:0]
	if err != nil {
		return 0, err
	}
	return len(p), nil
}
