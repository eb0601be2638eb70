// Package simulation says how the cluster stands while a plan runs: Check proves that no step
// breaks an invariant, and Picture draws what each step changes.
//
// It starts from what was observed and knows the steps alone. It must not decide what is
// planned. It refuses a step of which it does not know what it changes.
package simulation
