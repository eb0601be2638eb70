// Package ledgerclient provides the clients of the stack that lab.DeployLedger deploys: a writer for its database, and
// monitors for its web service and the swarm's quorum. They run on the lab's machine, so they outlast a node's reboot.
package ledgerclient
