package state

import "time"

// These constants are the values of Proof.Result.
const (
	ProofPassed       = "proved"     // the application came back from the backup
	ProofFailed       = "failed"     // the application did not come back from the backup
	ProofInconclusive = "not_judged" // the drill was inconclusive, which raises no alarm and proves nothing
)

// Proof is the result of an application's drill, which starts that application from a backup in an isolated Docker
// daemon. It is stored unencrypted, and is kept after the backup is deleted.
type Proof struct {
	Application string    `json:"application"`
	Backup      string    `json:"backup"`         // the ID of the backup that was restored
	Node        string    `json:"node,omitempty"` // the name of the node on which the drill ran
	At          time.Time `json:"at"`             // when the drill began, UTC
	Result      string    `json:"result"`         // proved, failed or not_judged
	// Reason explains a result other than proved. It never quotes the application's data.
	Reason string `json:"reason,omitempty"`
	// Checked describes the content that the drill verified, such as "14 tables". If it is absent, the drill only
	// showed that the application starts.
	Checked string `json:"checked,omitempty"`
	// Certain reports a failure that the drill's isolation can't have caused: a part of the application is missing from
	// the backup, or a database does not start.
	Certain bool          `json:"certain,omitempty"`
	Took    time.Duration `json:"took,omitempty"`  // the time until the application was running again
	Bytes   int64         `json:"bytes,omitempty"` // the number of bytes that were restored
	// Postponed reports that other drills had left too little of the day's time. The application keeps its
	// place in the queue.
	Postponed bool `json:"postponed,omitempty"`
	// Incomplete reports that nothing was started, because a part is not in the backup.
	Incomplete bool `json:"incomplete,omitempty"`
	// Spent is the time that counts against a schedule's daily budget for drills. It is 0 for a manual drill.
	Spent time.Duration `json:"spent,omitempty"`
	// Fingerprint is a digest of the application's definitions and images, which shows whether they have changed since
	// the drill.
	Fingerprint string `json:"fingerprint,omitempty"`
	// Log holds the last log lines of the service or container that failed. It is never stored in the repository.
	Log []string `json:"log,omitempty"`
}
