//go:build lab

package scenario

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/lab"
)

// mockService stands for a system outside a copy. It notes who connects, and greets them.
type mockService struct {
	address string
	mu      sync.Mutex
	clients []string
}

func startMockService(t *testing.T, host, greeting string) *mockService {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", host+":0")
	must(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	m := &mockService{address: listener.Addr().String()}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			client, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
			m.mu.Lock()
			m.clients = append(m.clients, client)
			m.mu.Unlock()
			_, _ = io.WriteString(conn, greeting)
			_ = conn.Close()
		}
	}()
	return m
}

func (m *mockService) hasSeen(client string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Contains(m.clients, client)
}

// outside has the systems that the original shop uses, on this machine.
type outside struct {
	payments, mail *mockService
	// publisher is the address of a PostgreSQL to which the shop's database subscribes, and publisherLog its log.
	publisher, publisherLog string
}

func (s *stagedShop) startsOutside() {
	s.t.Helper()
	here, err := s.lab.Operator()
	must(s.t, err)
	s.payments = startMockService(s.t, here, "HTTP/1.0 200 OK\r\n\r\npaid\n")
	s.mail = startMockService(s.t, here, "220 mail ESMTP\r\n")
	s.startsPublisher(here)
	host, port, _ := net.SplitHostPort(s.publisher)
	s.on(s.worker, inDatabase("psql -c 'create table prices (n int)' -c "+singleQuoted(
		"create subscription prices connection 'host="+host+" port="+port+" user=postgres dbname=postgres' publication prices")))
}

func (s *stagedShop) startsPublisher(host string) {
	s.t.Helper()
	const nobody = 65534
	programs, _ := filepath.Glob("/usr/lib/postgresql/*/bin") // the lab's images are made from these
	free, err := (&net.ListenConfig{}).Listen(s.ctx, "tcp", host+":0")
	must(s.t, err)
	s.publisher = free.Addr().String()
	must(s.t, free.Close())
	dir, err := os.MkdirTemp("", "requeen-publisher") // nobody can't enter a test's own directory
	must(s.t, err)
	must(s.t, os.Chown(dir, nobody, nobody))
	s.publisherLog = dir + "/log"
	_, port, _ := net.SplitHostPort(s.publisher)
	run := func(script string) {
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir, cmd.Env = dir, []string{"PATH=" + programs[0] + ":/usr/bin:/bin", "PGDATA=data", "PGHOST=" + dir, "PGPORT=" + port}
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
		if output, err := cmd.CombinedOutput(); err != nil {
			s.t.Errorf("the publisher: %v\n%s", err, output)
		}
	}
	s.t.Cleanup(func() { run("pg_ctl stop -m immediate"); _ = os.RemoveAll(dir) })
	run(`initdb --no-sync --auth=trust -U postgres && echo 'host all all all trust' >>data/pg_hba.conf
		pg_ctl start -w -l log -o "-h ` + host + ` -k $PGHOST -c wal_level=logical -c log_connections=on -c fsync=off"
		psql -U postgres -c 'create table prices (n int); create publication prices for table prices'`)
}

// connects reports whether a container on a node can open a connection to an address.
func (s *stagedShop) connects(node, container, address string) bool {
	s.t.Helper()
	host, port, _ := net.SplitHostPort(address)
	script := fmt.Sprintf("docker exec $(docker ps -qf name=%s) sh -c 'nc -w 5 %s %s </dev/null >/dev/null 2>&1; echo $?'", container, host, port)
	return s.on(node, script) == "0"
}

// isSealed expects that the copy's containers reach each other, and only the outside systems that are given.
func (s *stagedShop) isSealed(allowed ...*mockService) {
	s.t.Helper()
	for _, system := range []*mockService{s.payments, s.mail} {
		want := slices.Contains(allowed, system)
		if got := s.connects(s.host, "shop_app", system.address); got != want || system.hasSeen(s.address(s.host)) != want {
			s.t.Errorf("the copy connects to %s: %t, want %t", system.address, got, want)
		}
	}
	if s.connects(s.host, "shop_app", s.address(s.host)+":22") || !s.connects(s.host, "shop_app", "db:5432") {
		s.t.Error("the copy reaches its host, or does not reach its database")
	}
	log, err := os.ReadFile(s.publisherLog)
	must(s.t, err)
	hasConnected := func(node string) bool { return strings.Contains(string(log), "host="+s.address(node)+" ") }
	if hasConnected(s.host) || !hasConnected(s.worker) {
		s.t.Errorf("the publisher has seen the copy, or has not seen the original:\n%s", log)
	}
	s.on(s.host, "bash -c "+singleQuoted(": </dev/tcp/"+strings.Replace(s.address(s.manager)+":22", ":", "/", 1)))
}

// sealOutlastsAReboot also deploys a container later, and restarts Docker without the rules.
func (s *stagedShop) sealOutlastsAReboot() {
	s.t.Helper()
	s.on(s.host, "docker run -d --name later --restart always --stop-signal KILL --dns 127.0.0.1 "+lab.BoxImage+" sleep 86400")
	must(s.t, s.lab.Break(s.ctx, s.host, lab.Crash, lab.BreakOptions{}))
	must(s.t, s.lab.Heal(s.ctx, s.host))
	s.answersMasked()
	s.isSealed()
	if s.connects(s.host, "later", s.payments.address) {
		s.t.Error("a container that was deployed later has reached the outside")
	}
	s.on(s.host, "docker rm -f later")
}

// brokenSealIsReported changes the packet filter in ways that only its listing, or only a test, can show.
func (s *stagedShop) brokenSealIsReported() {
	s.t.Helper()
	s.on(s.host, "iptables -t mangle -F REQUEEN-CONTAINER")
	s.prints(s.run(onCopy("status")...), diag.CopyNotSealed, "was changed on the host")
	s.on(s.host, "systemctl restart docker && iptables -I INPUT -j ACCEPT")
	s.prints(s.run(onCopy("status")...), "A test container has reached its host")
	s.refuses([]string{diag.CopyNotSealed}, onCopy("apply", "-auto-approve", "-restore=latest")...)
	s.on(s.host, "iptables -D INPUT -j ACCEPT && docker run -d --name agent --stop-signal KILL --network host "+lab.BoxImage+" sleep 86400")
	s.prints(s.run(onCopy("status")...), `allow_bypass = ["container.agent"]`)
	s.on(s.host, "docker rm -f agent")
	s.answersMasked()
}

// allows lets the copy reach the mail server and the publisher. Its subscription stays off.
func (s *stagedShop) allows() {
	s.t.Helper()
	s.editsCopy("copy_of {", fmt.Sprintf("copy_of {\nallow_outgoing = [%q, %q]", s.mail.address, s.publisher))
	s.prints(s.does(onCopy("apply", "-auto-approve")...), s.mail.address)
	s.isSealed(s.mail)
	if enabled := s.on(s.host, inDatabase("psql -Atc 'select subenabled from pg_subscription'")); enabled != "f" {
		s.t.Errorf("the copy's subscription is enabled: %s", enabled)
	}
}
