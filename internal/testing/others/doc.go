// Package others shows that no run of requeen does harm while somebody else acts: an
// operator who changed his mind, a pipeline that deploys, a node that dies, another
// backup that comes due, a repository that is away. It holds tests alone. They run plans
// of package plan by package apply in the world of package applytest, and let one other
// actor act at any call of a port. What real engines do is shown by the lab.
package others
