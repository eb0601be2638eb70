package fill

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/requeen/requeen/internal/world/helper/staging"
)

// Operation names the operation that a Request asks for: one of the three steps of a restore, or an operation on a move's
// advance copies.
type Operation string

// Each of these operations calls the corresponding method of Host or AdvanceCopies.
const (
	BeginRestores             Operation = "begin"
	MoveUnpackedNextToTargets Operation = "lay"
	FillEmptyTargets          Operation = "fill"

	RemoveOtherCopies      Operation = "keep-copies"
	PrepareCopies          Operation = "prepare-copies"
	BuildCopy              Operation = "build-copy" // The protocol of package staging follows this request.
	FinishCopies           Operation = "finish-copies"
	MoveCopiesIntoRestores Operation = "adopt-copies"
)

// Request is the JSON document that "host-helper fill" reads from its standard input.
type Request struct {
	Act     Operation
	Dir     string // Dir is requeen's state directory on the host.
	Attempt string
	Places  []Place
	Whole   []string // Whole lists the IDs of the completely unpacked targets. Only MoveUnpackedNextToTargets uses it.
	Cluster string   // Cluster names the cluster to which the advance copies belong.
	Copies  []Copy
	IsLast  bool // IsLast reports that the applications are stopped. Only PrepareCopies uses it.
}

// Serve executes one request. It answers with one line of JSON, which lists the restore targets or advance copies for
// which the operation has succeeded.
func Serve(decompress staging.Decompressor, in io.Reader, out io.Writer) (err error) {
	var q Request
	if err := json.NewDecoder(in).Decode(&q); err != nil {
		return err
	}
	h := LocalRestorer{StateDir: q.Dir}
	if slices.Contains([]Operation{BeginRestores, FillEmptyTargets, PrepareCopies, MoveCopiesIntoRestores}, q.Act) {
		if h.Mounts, err = ReadMounts(); err != nil {
			return fmt.Errorf("the host's mounts are not known: %w", err)
		}
	}
	var result any
	switch copies := (AdvanceCopies{LocalRestorer: h, Cluster: q.Cluster}); q.Act {
	case BeginRestores:
		result, err = h.BeginRestores(q.Attempt, q.Places)
	case MoveUnpackedNextToTargets:
		result, err = h.MoveUnpackedNextToTargets(q.Attempt, q.Places, q.Whole)
	case FillEmptyTargets:
		result, err = h.FillEmptyTargets(q.Places)
	case RemoveOtherCopies:
		err = copies.RemoveAllExcept(q.Copies)
	case PrepareCopies:
		result, err = copies.AssignOutdatedToAttempt(q.Attempt, q.Copies, q.IsLast)
	case BuildCopy:
		return copies.Build(q.Copies[0], decompress, in, out)
	case FinishCopies:
		err = copies.SyncAndRecordVersions(q.Copies)
	case MoveCopiesIntoRestores:
		result, err = copies.MoveIntoRestores(q.Copies)
	default:
		err = fmt.Errorf("%q is not a stage of a restore", q.Act)
	}
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintln(out) // A login shell may have printed an unterminated line.
	return json.NewEncoder(out).Encode(result)
}
