//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/lab"
)

// TestCopyOnTwoNodes seals two hosts with the oldest engine, whose containers reach each other through an overlay
// network. The original has a proxy with Docker's socket, and a database that gets no script.
func TestCopyOnTwoNodes(t *testing.T) {
	options := lab.Options{Name: "copy2", Suite: "bookworm", Managers: 1, Workers: 1}
	s := &stagedShop{shop: &shop{swarm: newSwarm(t, options), manager: "m1", worker: "w1"}}
	must(t, s.lab.DeployShop(s.ctx, lab.Shop{Rows: 200}, func(line string) { t.Log(line) }))
	s.on(s.manager, "docker service update -q --mount-add type=bind,src=/var/run/docker.sock,dst=/docker.sock,readonly shop_traefik && "+
		"for name in db media; do docker service update -q --constraint-add node.hostname==w1 shop_$name; done && "+
		"docker service update -q --constraint-add node.hostname==m1 shop_app")
	s.startsOutside()
	s.initialisesForMove()
	s.does("apply", "-auto-approve")
	manager, err := s.lab.AddNode(s.ctx, "manager")
	must(t, err)
	worker, err := s.lab.AddNode(s.ctx, "worker")
	must(t, err)
	s.host = manager.Name
	s.does("backup", "get", "-config", "-as", "staging", "-only=application.shop", "-out", "staging",
		"-host", "m1=ssh://root@"+manager.Address, "-host", "w1=ssh://root@"+worker.Address)

	const exclusion = `exclude = ["service.shop_traefik"]`
	s.prints(s.run(onCopy("apply", "-auto-approve")...), diag.CopyNotSealed, exclusion, `allow_bypass = ["service.shop_traefik"]`)
	s.editsCopy("copy_of {", "copy_of {\n"+exclusion)
	s.prints(s.does(onCopy("apply", "-auto-approve")...), `the subscription "prices"`)
	must(t, s.lab.WaitPage(s.ctx, s.host, lab.ShopPort, lab.Shop{Rows: 200}.Page()))
	s.isSealed()
	if s.connects(worker.Name, "shop_db", s.payments.address) || s.connects(worker.Name, "shop_db", manager.Address+":22") {
		t.Error("the copy's worker is not sealed")
	}
	s.prints(s.does(onCopy("status")...), "Not masked: shop_db.")

	s.editsCopy(exclusion, `allow_outgoing = ["*"]`)
	s.does(onCopy("apply", "-auto-approve")...)
	if left := s.on(s.host, "iptables-save | grep REQUEEN; systemctl cat docker | grep seal; true"); left != "" {
		t.Errorf("the host still has:\n%s", left)
	}
	if !s.connects(s.host, "shop_app", s.payments.address) {
		t.Error("the copy may reach everything, and does not")
	}
}
