// Package released holds only tests: programs that import schema, plan/... or apply/... of a
// release still compile.
package released
