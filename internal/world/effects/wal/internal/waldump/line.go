package waldump

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walhistory"
)

// line is a line of pg_waldump, such as:
//
//	rmgr: Heap len (rec/tot): 54/ 54, tx: 758, lsn: 0/01BDC9D0, prev 0/01BDC988, desc: DELETE …, blkref #0: rel 1663/5/16384 blk 0
type line struct {
	manager, operation, details []byte
	xid                         uint32
	position                    state.LSN
}

// after returns what follows the first occurrence of a text, or nil.
func after(b []byte, text string) []byte {
	_, rest, _ := bytes.Cut(b, []byte(text))
	return rest
}

// number reads the digits that follow any spaces and colons, and returns what follows the next character.
func number(b []byte, base uint64) (n uint64, rest []byte) {
	for len(b) > 0 && (b[0] == ' ' || b[0] == ':') {
		b = b[1:]
	}
	for i, c := range b {
		switch {
		case c >= '0' && c <= '9':
			n = n*base + uint64(c-'0')
		case base == 16 && c >= 'A' && c <= 'F':
			n = n*base + uint64(c-'A'+10)
		default:
			return n, b[i+1:]
		}
	}
	return n, nil
}

func parseLine(text []byte) (l line, _ error) {
	var rest []byte
	l.manager, rest, _ = bytes.Cut(text[len(recordPrefix):], []byte(" "))
	xid, rest := number(after(rest, "tx:"), 10)
	high, rest := number(after(rest, "lsn:"), 16)
	low, rest := number(rest, 16)
	l.xid, l.position = uint32(xid), state.LSN(high<<32|low)
	if l.operation, l.details, _ = bytes.Cut(after(rest, "desc: "), []byte(" ")); l.position == 0 {
		return l, l.unreadable()
	}
	return l, nil
}

const recordPrefix = "rmgr: "

// unreadable does not quote the line, because the error is stored unencrypted.
func (l line) unreadable() error {
	return fmt.Errorf("pg_waldump has printed the record at %s in an unknown form", l.position)
}

// block returns the database and the file of the record's first block, and the block's number. file is 0 if there is none.
func (l line) block() (database, file walhistory.OID, block uint64) {
	_, rest := number(after(l.details, "blkref #0: rel "), 10)
	d, rest := number(rest, 10)
	f, rest := number(rest, 10)
	if d == 0 {
		block, _ = number(after(rest, "blk"), 10)
	}
	return walhistory.OID(d), walhistory.OID(f), block
}

// flags returns the flags of a DELETE.
func (l line) flags() uint64 {
	flags, _ := number(after(after(l.details, "flags"), "0x"), 16)
	return flags
}

// parsePath reads a path such as base/5/16384. file is 0 for any other, also that of a shared catalog.
func parsePath(path []byte) (database, file walhistory.OID) {
	rest, isInBase := bytes.CutPrefix(path, []byte("base/"))
	if !isInBase {
		return 0, 0
	}
	d, rest := number(rest, 10)
	f, _ := number(rest, 10)
	return walhistory.OID(d), walhistory.OID(f)
}

// ending is the record that ends or prepares a transaction.
type ending struct {
	xid                  uint32
	at                   time.Time
	subtransactions      []uint32
	database             walhistory.OID
	removed, invalidated []walhistory.OID
}

// parseEnding reads details such as "490: 2027-01-08 21:59:35.099449 UTC; rels: base/5/16384; subxacts: 491". The ID
// comes first if the transaction was prepared.
func (l line) parseEnding() (e ending, err error) {
	e.xid = l.xid
	details := l.details
	if bytes.HasSuffix(l.operation, []byte("_PREPARED")) {
		var xid uint64
		xid, details = number(details, 10)
		e.xid = uint32(xid)
	}
	timeText, lists, _ := strings.Cut(string(details), ";")
	if e.at, err = time.Parse("2006-01-02 15:04:05 UTC", strings.TrimSpace(timeText)); err != nil {
		return e, l.unreadable()
	}
	for list := range strings.SplitSeq(lists, ";") {
		name, values, _ := strings.Cut(strings.TrimSpace(list), ":")
		previous := ""
		for value := range strings.FieldsSeq(values) {
			n, _ := strconv.ParseUint(value, 10, 32)
			switch database, file := parsePath([]byte(value)); {
			case name == "subxacts":
				e.subtransactions = append(e.subtransactions, uint32(n))
			case name == "rels" && file != 0:
				e.database, e.removed = database, append(e.removed, file)
			case previous == "relcache" && walhistory.OID(n) >= walhistory.FirstUserOID:
				e.invalidated = append(e.invalidated, walhistory.OID(n))
			}
			previous = value
		}
	}
	return e, nil
}
