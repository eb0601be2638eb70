package formats

import (
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Another digest for the same block would make every copy look outdated after an upgrade.
func TestACopyKeepsItsDigest(t *testing.T) {
	block := schema.CopyOf{
		SQL:         map[string]string{"shop_db": "delete from orders;"},
		Secrets:     map[string]schema.Secret{"shop_key": schema.NewSecret("for staging")},
		Environment: map[string]map[string]schema.Secret{"shop_web": {"MODE": schema.NewSecret("staging")}},
	}
	labels := decode[map[string]string](t, readFile(t, testdata, "copy", "labels.json"))
	expectEqual(t, "the service's label", labels[state.CopiedWithLabel], block.Digest())
	applied := decode[state.Applied](t, readFile(t, testdata, "copy", "applied.json"))
	expectEqual(t, "the state record", applied.CopiedWith, map[string]string{"shop": block.Digest()})
}

func TestScriptsOfASavedPlanAreRead(t *testing.T) {
	step := decode[document.Step](t, readFile(t, testdata, "copy", "step.json"))
	expectEqual(t, "the scripts", step.DataRestore.Scripts, []string{"shop_db"})
}

func TestThePlanAndTheRecordOfASealedCopyAreRead(t *testing.T) {
	stored := decode[struct {
		Applied state.Applied
		Plan    document.Plan
	}](t, readFile(t, testdata, "copy", "sealed.json"))
	steps := stored.Plan.Steps
	expectEqual(t, "the backups", stored.Applied.CopiedFrom, map[string]string{"shop": "20270110T031000Z-4042b6"})
	expectEqual(t, "the kinds", []document.Kind{steps[0].Kind, steps[2].Kind}, []document.Kind{document.Seal, document.DeleteFormer})
	expectEqual(t, "the destinations", steps[0].Allowed, []string{"10.0.0.25:587"})
	expectEqual(t, "the databases", steps[1].DataRestore.PreparedDatabases(), []string{"shop_db"})
	expectEqual(t, "the approvals", len(document.CodesNeedingApproval(&stored.Plan)), 0)
}

func TestTheProofsAndTheFormerDataOfACopyAreRead(t *testing.T) {
	stored := decode[struct {
		Applied state.Applied
		Step    document.Step
	}](t, readFile(t, testdata, "copy", "proven.json"))
	const restore = "20270110T040000Z-a1b2c3.volume.shop_db"
	expectEqual(t, "the proofs", stored.Applied.MaskingProofs, map[string]string{"shop_db": restore})
	expectEqual(t, "the former data", stored.Step.Former,
		document.FormerData{Paths: []string{"/srv/db.requeen-earlier"}, Restores: []string{restore}})
}
