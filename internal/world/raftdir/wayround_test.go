package raftdir_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/daemon/cluster/convert"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/moby/swarmkit/v2/api"

	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

// notKept are the fields that an engine itself drops when it stores a service: a backup
// can't have them.
var notKept = []string{"Annotations", "PluginSpec", "NetworkAttachmentSpec", "Consistency", "ImageOptions", "ClusterOptions",
	"BindOptions.CreateMountpoint", "BindOptions.ReadOnlyNonRecursive", "BindOptions.ReadOnlyForceRecursive"}

// TestEveryFieldOfAServiceComesBack: a service with every field set is stored as an engine
// stores it, read out of the log, and asked for again: the engine stores the same.
func TestEveryFieldOfAServiceComesBack(t *testing.T) {
	const services = 40
	stored, asked := map[string]api.ServiceSpec{}, map[string]swarm.ServiceSpec{}
	var extra []api.StoreObject
	for seed := range services {
		g := generator{Rand: rand.New(rand.NewPCG(uint64(seed), 17))}
		var spec swarm.ServiceSpec
		g.fill(reflect.ValueOf(&spec).Elem(), "")
		id := fmt.Sprintf("service%02d", seed)
		spec.Name, spec.Labels = id, map[string]string{"Team": "a"}
		kept, err := convert.ServiceSpecToGRPC(spec)
		must(t, err)
		stored[id], asked[id] = kept, spec
		extra = append(extra, &api.Service{ID: id, Spec: kept})
	}
	b := build(t, raftdirtest.Options{Extra: extra})
	objects, err := raftdir.Objects(t.Context(), b.Dir, nil)
	must(t, err)
	found := 0
	for _, s := range objects.Services {
		want, ours := stored[s.ID]
		if !ours {
			continue
		}
		found++
		again, err := convert.ServiceSpecToGRPC(s.Spec)
		must(t, err)
		if diff := cmp.Diff(want, again, cmpopts.EquateEmpty()); diff != "" {
			t.Fatalf("%s is stored as another one (-was +is):\n%s", s.ID, diff)
		}
		if diff := cmp.Diff(asked[s.ID], s.Spec, cmpopts.EquateEmpty(), cmp.FilterPath(dropped, cmp.Ignore())); diff != "" {
			t.Fatalf("%s has lost something (-asked +read):\n%s", s.ID, diff)
		}
	}
	if found != services {
		t.Errorf("%d of %d services were read", found, services)
	}
}

func dropped(p cmp.Path) bool {
	whole := p.GoString()
	plain := strings.NewReplacer("(*", "", ")", "").Replace(whole)
	for _, path := range notKept {
		if strings.HasSuffix(whole, "."+path) || strings.HasSuffix(plain, "."+path) {
			return true
		}
	}
	return false
}

// generator sets every field of a value that an engine takes.
type generator struct{ *rand.Rand }

// words are the values of types that take no others.
var words = map[reflect.Type][]string{
	reflect.TypeFor[container.Isolation]():          {"default", "process", "hyperv"},
	reflect.TypeFor[mount.Type]():                   {"bind", "volume", "tmpfs", "npipe", "cluster"},
	reflect.TypeFor[mount.Propagation]():            {"rprivate", "private", "rshared", "shared", "rslave", "slave"},
	reflect.TypeFor[swarm.SeccompMode]():            {"default", "unconfined", "custom"},
	reflect.TypeFor[swarm.AppArmorMode]():           {"default", "disabled"},
	reflect.TypeFor[swarm.RestartPolicyCondition](): {"none", "on-failure", "any"},
	reflect.TypeFor[swarm.ResolutionMode]():         {"vip", "dnsrr"},
	reflect.TypeFor[swarm.PortConfigProtocol]():     {"tcp", "udp", "sctp"},
	reflect.TypeFor[swarm.PortConfigPublishMode]():  {"ingress", "host"},
	reflect.TypeFor[swarm.RuntimeType]():            {"container"},
}

func (g generator) fill(v reflect.Value, name string) {
	if list := words[v.Type()]; list != nil {
		v.SetString(list[g.IntN(len(list))])
		return
	}
	switch v.Interface().(type) {
	case time.Duration:
		v.SetInt(int64(time.Duration(1+g.IntN(1000)) * time.Second))
		return
	case swarm.ServiceMode, swarm.CredentialSpec, swarm.GenericResource: // one of them, and no more
		i := g.IntN(v.NumField())
		g.fill(v.Field(i), v.Type().Field(i).Name)
		return
	case swarm.ConfigReference: // with a file or for the runtime
		i := g.IntN(2)
		for _, f := range []int{i, 2, 3} {
			g.fill(v.Field(f), v.Type().Field(f).Name)
		}
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Type().Field(i)
			if f.Name != "PluginSpec" && f.Name != "NetworkAttachmentSpec" {
				g.fill(v.Field(i), f.Name)
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		g.fill(v.Elem(), name)
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			v.SetBytes([]byte(g.word()))
			return
		}
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		for i := range 2 {
			g.fill(v.Index(i), name)
		}
	case reflect.Map:
		v.Set(reflect.ValueOf(map[string]string{g.word(): g.word()}))
	case reflect.String:
		v.SetString(map[string]string{"FailureAction": "rollback", "Order": "start-first"}[name])
		if v.String() == "" {
			v.SetString(g.word())
		}
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(1 + g.Int64N(1000))
	case reflect.Uint32, reflect.Uint64:
		v.SetUint(1 + g.Uint64N(1000))
	case reflect.Float32:
		v.SetFloat(0.25)
	default:
		panic(fmt.Sprintf("%s is a %s, which the generator does not know", name, v.Kind()))
	}
}

func (g generator) word() string { return fmt.Sprintf("w%d", g.IntN(1_000_000)) }
