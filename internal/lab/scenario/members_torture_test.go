//go:build lab && torture

package scenario

import (
	"testing"
)

// TestMembers backs up stores under load, rolls one back, and replaces the host of a Redis master and an etcd member.
func TestMembers(t *testing.T) {
	s := newMembers(t, "members")
	s.deploysEtcd()
	s.deploysRedis("east")
	s.initialisesMembers()
	s.writesKeys(1, 100)

	s.backsUpUnderLoad("kv_e1")
	s.prints(s.does("status", "-if-lost"), "kv loses 1 of 3 members", "cache_west loses 1 of 2 members", "cache_other stops")
	s.prints(s.applies(0, "-restore=latest", "-only=application.kv"), "3 members of etcd of kv are working")
	s.etcdServes()
	s.prints(s.does("backup", "drill", "latest", "-only=application.cache"), "2 members of Redis of cache are working", "cache is proved: 100 keys")
	s.replacesHostOfMaster()
}
