// Package plantest has what the tests of package plan and of its rooms share: observations, the inputs of the golden
// cases, and helpers. The golden plans lie in plan/testdata, and TestGolden of package plan compares them.
// Package plancase reads their files.
package plantest
