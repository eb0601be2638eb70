// Package waldump makes the summary of a batch of WAL from the output of pg_waldump, in the versions from 13 on.
package waldump

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walhistory"
)

// These limit the memory and the size of a summary.
const (
	maxLineBytes = 16 << 20
	// maxParts limits the open transactions and subtransactions, and also the commits that change definitions.
	maxParts = 100_000
	// maxRowCommits limits the commits that change only rows. Beyond it, the smallest are left out.
	maxRowCommits = 2000
)

// These are the first files of pg_database and pg_namespace.
const databasesFile, schemasFile = 1262, 2615

// These are flags of xl_heap_delete.
const withdrawsInsertFlag, movesRowFlag = 0x08, 0x10

var errTooMany = errors.New("it has more than 100,000 subtransactions or changes of definitions")

// Batch describes the WAL that is summarized.
type Batch struct {
	Start, End state.LSN
	// Fork is where its timeline begins. Earlier records belong to the parent.
	Fork state.LSN
	// Open has the transactions with parts in earlier batches, each with the start of the first of these.
	Open map[uint32]state.LSN
	// OldestRunning is an ID before which all transactions have ended by End, or 0. A crash ends one without a record.
	OldestRunning uint32
}

// Result is the summary of a batch, without a catalog.
type Result struct {
	walhistory.Summary
	// Open is Batch.Open for the next batch.
	Open map[uint32]state.LSN
	// RenamesMany reports that a database or a schema may have been created or renamed.
	RenamesMany bool
}

type scan struct {
	Result
	batch Batch
	parts map[uint32]*walhistory.Part
	// rowCommits counts the commits that are only listed for their rows.
	rowCommits int

	// A DROP DATABASE first marks its row as invalid, in a record without a transaction, and then deletes that row.
	// nextCommitByRow has the time of the first commit after each such record, and undated those times that are yet to come.
	nextCommitByRow map[sharedRow]*time.Time
	undated         []*time.Time
}

// sharedRow identifies a row in a shared catalog.
type sharedRow struct {
	file          walhistory.OID
	block, offset uint64
}

// Summarize reads the output of pg_waldump.
func Summarize(in io.Reader, b Batch) (Result, error) {
	s := &scan{batch: b, parts: map[uint32]*walhistory.Part{}, nextCommitByRow: map[sharedRow]*time.Time{}}
	s.LeastRows, s.Open = walhistory.LeastManyRows, map[uint32]state.LSN{}
	maps.Copy(s.Open, b.Open)
	lines := bufio.NewScanner(in)
	lines.Buffer(make([]byte, 256<<10), maxLineBytes)
	for lines.Scan() {
		if !bytes.HasPrefix(lines.Bytes(), []byte(recordPrefix)) {
			continue
		}
		l, err := parseLine(lines.Bytes())
		if err == nil && l.position >= b.Fork && l.position < b.End {
			err = s.visit(l)
		}
		if err == nil && max(len(s.parts), len(s.Commits)) > maxParts {
			err = errTooMany
		}
		if err != nil {
			return Result{}, cmp.Or(lines.Err(), err)
		}
	}
	if s.finish(); len(s.Open) > maxParts { // They add up over the batches, and would make the manifest too large.
		return Result{}, errTooMany
	}
	return s.Result, lines.Err()
}

// part returns the part of a transaction, and notes its database unless that is 0.
func (s *scan) part(xid uint32, database walhistory.OID) *walhistory.Part {
	p := s.parts[xid]
	if p == nil {
		p = &walhistory.Part{XID: xid}
		if xid != 0 {
			s.parts[xid] = p
		}
	}
	p.Database = cmp.Or(p.Database, database)
	return p
}

func (s *scan) visit(l line) error {
	switch operation := l.operation; string(l.manager) {
	case "Heap":
		return s.visitRow(l)
	case "Transaction":
		return s.visitTransaction(l)
	case "Standby":
		for rest := l.details; string(operation) == "LOCK" && bytes.Contains(rest, []byte("xid")); {
			var xid, database, relation uint64
			xid, rest = number(after(rest, "xid"), 10)
			database, rest = number(after(rest, "db"), 10)
			if relation, rest = number(after(rest, "rel"), 10); walhistory.OID(relation) >= walhistory.FirstUserOID {
				p := s.part(uint32(xid), walhistory.OID(database))
				p.Locked = append(p.Locked, walhistory.OID(relation))
			}
		}
	case "Storage":
		if database, file := parsePath(l.details); string(operation) == "CREATE" && file != 0 {
			p := s.part(l.xid, database)
			p.Created = append(p.Created, walhistory.CreatedFile{File: file, Position: l.position})
		}
	case "Database":
		if s.RenamesMany = true; string(operation) == "DROP" {
			database, _ := number(after(l.details, "/"), 10)
			p := s.part(l.xid, 0)
			p.DroppedDatabase = walhistory.OID(database)
			s.setToNextCommit(&p.NextCommitAt)
		}
	}
	return nil
}

func (s *scan) setToNextCommit(at *time.Time) {
	if at.IsZero() {
		s.undated = append(s.undated, at)
	}
}

func (s *scan) visitRow(l line) error {
	operation := bytes.TrimSuffix(l.operation, []byte("+INIT"))
	isDelete, isInPlace := string(operation) == "DELETE", string(operation) == "INPLACE"
	isUpdate := string(operation) == "UPDATE" || string(operation) == "HOT_UPDATE"
	if !isDelete && !isUpdate && !isInPlace && string(operation) != "INSERT" {
		return nil
	}
	database, file, block := l.block()
	if file == 0 {
		return l.unreadable()
	}
	if database == 0 && (isInPlace || isDelete) {
		offset, _ := number(after(l.details, "off"), 10)
		s.visitSharedRow(l.xid, sharedRow{file, block, offset}, isInPlace)
	}
	if isInPlace {
		return nil
	}
	p := s.part(l.xid, database)
	p.FirstWrite = cmp.Or(p.FirstWrite, l.position)
	switch {
	case file < walhistory.FirstUserOID || database == 0:
		s.RenamesMany = s.RenamesMany || isUpdate && (file == databasesFile || file == schemasFile)
	case isUpdate || isDelete && l.flags()&movesRowFlag != 0:
		p.CountOf(file).Updated++
	case isDelete && l.flags()&withdrawsInsertFlag == 0:
		p.CountOf(file).Deleted++
	}
	return nil
}

func (s *scan) visitSharedRow(xid uint32, row sharedRow, isInPlace bool) {
	if isInPlace {
		s.nextCommitByRow[row] = &time.Time{}
		s.setToNextCommit(s.nextCommitByRow[row])
		return
	}
	p := s.part(xid, 0)
	if at := s.nextCommitByRow[row]; at != nil && !at.IsZero() {
		p.NextCommitAt = *at
	}
	s.setToNextCommit(&p.NextCommitAt)
}

func (s *scan) visitTransaction(l line) error {
	isCommit := bytes.HasPrefix(l.operation, []byte("COMMIT"))
	if !isCommit && !bytes.HasPrefix(l.operation, []byte("ABORT")) {
		return nil
	}
	e, err := l.parseEnding()
	if err != nil {
		return err
	}
	c := walhistory.Commit{Part: walhistory.Part{XID: e.xid, Database: e.database}, At: e.at, Position: l.position,
		Removed: e.removed, Invalidated: lists.SortedUnique(e.invalidated)}
	if isCommit {
		for _, at := range s.undated {
			*at = e.at
		}
		s.undated = s.undated[:0]
	}
	for _, xid := range append(e.subtransactions, e.xid) {
		if p := s.parts[xid]; p != nil {
			c.Add(*p)
			delete(s.parts, xid)
		}
		if _, isOpen := s.Open[xid]; isOpen {
			c.Continues = append(c.Continues, xid)
			delete(s.Open, xid)
		}
	}
	if isCommit {
		s.add(c)
	}
	return nil
}

func changesOnlyRows(c *walhistory.Commit) bool {
	return !c.MayChangeDefinitions() && len(c.Continues) == 0
}

// add keeps a commit if it may be of interest.
func (s *scan) add(c walhistory.Commit) {
	isTooSmall := func(c walhistory.Commit) bool { return changesOnlyRows(&c) && c.ChangedRows() < s.LeastRows }
	if isTooSmall(c) {
		return
	}
	if c.Locked = lists.SortedUnique(c.Locked); c.DroppedDatabase == 0 {
		c.NextCommitAt = time.Time{}
	}
	if s.Commits = append(s.Commits, c); changesOnlyRows(&c) {
		s.rowCommits++
	}
	for s.rowCommits > maxRowCommits {
		before := len(s.Commits)
		s.LeastRows *= 10
		s.Commits = slices.DeleteFunc(s.Commits, isTooSmall)
		s.rowCommits -= before - len(s.Commits)
	}
}

func (s *scan) finish() {
	hasEnded := func(xid uint32) bool { return s.batch.OldestRunning != 0 && int32(xid-s.batch.OldestRunning) < 0 }
	maps.DeleteFunc(s.Open, func(xid uint32, _ state.LSN) bool { return hasEnded(xid) })
	for _, xid := range slices.Sorted(maps.Keys(s.parts)) {
		p := s.parts[xid]
		hasOnlyInserted := len(p.Rows)+len(p.Locked)+len(p.Created) == 0 && p.DroppedDatabase == 0 && p.NextCommitAt.IsZero()
		_, wasOpen := s.Open[xid]
		if hasEnded(xid) || hasOnlyInserted && !wasOpen {
			continue
		}
		if p.Locked = lists.SortedUnique(p.Locked); !wasOpen {
			s.Open[xid] = s.batch.Start
		}
		s.Unfinished = append(s.Unfinished, *p)
	}
}
