//go:build slow

package simulator_test

import (
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/simulator"
)

// declares adds lines to the copy_of block.
func (c stagingCopy) declares(lines string) {
	c.t.Helper()
	const file = "staging/staging.rq.hcl"
	text, err := os.ReadFile(file)
	must(c.t, err)
	must(c.t, os.WriteFile(file, []byte(strings.Replace(string(text), "copy_of {", "copy_of {\n"+lines, 1)), 0o600))
}

func (c stagingCopy) hasStartedNothingUnsealed() {
	c.t.Helper()
	if services := c.UnsealedStarts(copyHost); len(services) > 0 {
		c.t.Errorf("%v has started without the seal", services)
	}
}

func TestACopyIsSealedBeforeAnythingStarts(t *testing.T) {
	withCopy(t, "configure init", func(c stagingCopy) {
		c.OverrideSeal(copyHost, true)
		c.hasText(c.onCopy(1, "apply", "-auto-approve"), diag.CopyNotSealed, "A test container has reached its host")
		c.onCopy(1, "apply", "-auto-approve")
		c.OverrideSeal(copyHost, false)
		c.hasText(c.onCopy(0, "apply", "-auto-approve"), "each other, and nothing else")
		c.hasStartedNothingUnsealed()
		c.hasText(c.onCopy(0, "status"), "The data of shop is from backup", "Not masked: shop.", "and nothing else")

		c.OverrideSeal(copyHost, true)
		c.hasText(c.onCopy(2, "status"), diag.CopyNotSealed)
		c.hasText(c.onCopy(1, "apply", "-auto-approve"), diag.CopyNotSealed)
		c.onCopy(1, "apply", "-auto-approve", "-restore=latest")
		c.hasStartedNothingUnsealed()
	})
}

func TestAnExistingCopyIsSealedByItsNextApply(t *testing.T) {
	withCopy(t, "configure init", func(c stagingCopy) {
		c.onCopy(0, "apply", "-auto-approve")
		task := c.shopOn(copyHost)
		c.RemoveSeal(copyHost)
		unsealed := c.onCopy(2, "status")
		if c.hasText(unsealed, "m1 is not sealed"); strings.Contains(unsealed, "and nothing else") {
			c.t.Errorf("status claims a seal:\n%s", unsealed)
		}
		c.hasText(c.onCopy(0, "apply", "-auto-approve"), "seal of m1")
		for _, allowed := range []string{"10.0.0.25:587", "*"} {
			c.declares(`allow_outgoing = ["` + allowed + `"]`)
			c.onCopy(2, "status")
			c.onCopy(0, "apply", "-auto-approve")
			c.isQuiet()
			text, err := os.ReadFile("staging/staging.rq.hcl")
			must(c.t, err)
			must(c.t, os.WriteFile("staging/staging.rq.hcl", []byte(strings.Replace(string(text), "\nallow_outgoing", "\n#", 1)), 0o600))
		}
		if c.shopOn(copyHost).ID != task.ID {
			c.t.Error("a change of the seal has restarted the service")
		}

		c.StopDocker(copyHost)
		c.onCopy(0, "apply", "-auto-approve")
		c.hasStartedNothingUnsealed()
	})
}

func TestACopyRefusesWhatBypassesItsSeal(t *testing.T) {
	const setup = "docker service create --detach --name proxy --label com.docker.stack.namespace=shop " +
		"--mount type=bind,source=/var/run/docker.sock,target=/docker.sock,readonly localhost/web:1\nconfigure init"
	for line, runsProxy := range map[string]bool{`exclude = ["service.proxy"]`: false, `allow_bypass = ["service.proxy"]`: true} {
		withCopy(t, setup, func(c stagingCopy) {
			c.hasText(c.onCopy(1, "apply", "-auto-approve"), diag.CopyNotSealed, "Docker's socket", line)
			if c.shopOn(copyHost).ID != "" {
				c.t.Error("the refused plan has started a service")
			}
			c.declares(line)
			c.onCopy(0, "apply", "-auto-approve")
			c.isQuiet()
			c.onCopy(0, "apply", "-auto-approve", "-restore=latest")
			if err := c.Docker(copyHost, "service", "inspect", "proxy"); (err == nil) != runsProxy {
				c.t.Errorf("with %s, the inspection of the proxy returns %v", line, err)
			}
			must(c.t, c.Docker(copyHost, strings.Fields("service create --detach --name later "+
				"--mount type=bind,source=/var/run/docker.sock,target=/docker.sock localhost/web:1")...))
			c.Settle()
			c.hasText(c.onCopy(2, "status"), "service.later (it has Docker's socket)")
		})
	}
}

func TestACopyNamesWhoKeepsAReplacedValue(t *testing.T) {
	const setup = "docker service create --detach --name worker --label com.docker.stack.namespace=shop " +
		"--env SMTP_HOST=mail.real.example localhost/web:1\n" +
		"docker service update --detach --env-add SMTP_HOST=mail.real.example shop\nconfigure init"
	withCopy(t, setup, func(c stagingCopy) {
		c.declares(`environment = { shop = { SMTP_HOST = "mailpit" } }`)
		output := c.onCopy(0, "apply", "-auto-approve")
		c.hasText(output, "Replaced: SMTP_HOST in shop.", "The former value of SMTP_HOST in shop stays in service.worker.")
		if strings.Contains(output, "real.example") {
			c.t.Error("the plan shows the former value")
		}
	})
}

func TestACopyAsksBeforeItReplacesDataOfItsHost(t *testing.T) {
	withCopy(t, "configure init", func(c stagingCopy) {
		must(c.t, c.Docker(copyHost, "volume", "create", "shop_data"))
		c.WriteFile(copyHost, simulator.VolumePath("shop_data")+"/own", "not from the original")
		c.hasText(c.onCopy(1, "apply", "-auto-approve"), diag.DataReplaced, "is replaced, and then deleted")
		c.onCopy(0, "apply", "-auto-approve", "-approve="+diag.DataReplaced)
	})
}
