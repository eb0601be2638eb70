// Package lineage knows how a swarm's epochs follow each other, and which backup "latest" means.
// Every recovery opens an epoch. A branch is an epoch with those that it continues: an ordinary
// history has one, and a trial restore that writes to the same repository adds another.
package lineage
