// Package protection summarises what a configuration says about the safety of each backup block, and compares that
// with a recorded summary. It is pure, and no summary holds a secret.
package protection
