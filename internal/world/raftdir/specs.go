package raftdir

import (
	"context"

	"github.com/docker/docker/daemon/cluster/convert"
	"github.com/moby/swarmkit/v2/api"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// Specs tells what the swarm in dir, a private copy, was asked for, sorted by kind,
// name and ID: its services, secrets, configs, networks and nodes. Like Content it
// takes what the log has not marked committed as committed. Secrets and configs have
// the digest of their data; what may hold a password (environment, options of drivers)
// is hidden behind one, too. dir is only read. Errors are Inventory's.
func Specs(ctx context.Context, dir string, unlockKey []byte) ([]state.Spec, error) {
	objects, err := Objects(ctx, dir, unlockKey)
	if err != nil {
		return nil, err
	}
	return objects.Specs(), nil
}

// Objects are what Specs tells of, with all their values, as Docker's API takes them. servers is Preparation.Servers.
func Objects(ctx context.Context, dir string, unlockKey []byte, servers ...string) (*swarmobjects.Objects, error) {
	all, err := saved(ctx, dir, unlockKey)
	if err != nil {
		return nil, err
	}
	services := applicationsAfterRecovery(all, servers)
	o := objects(all)
	o.Tasks, o.Finished, o.Reverted = map[string][]state.PlannedTask{}, map[string]bool{}, map[string]bool{}
	for _, a := range services {
		o.Tasks[a.Name], o.Finished[a.Name], o.Reverted[a.Name] = a.Tasks, a.Finished, a.Reverted
	}
	return o, nil
}

// swapOf reads what Docker's converter leaves out.
func swapOf(r *api.ResourceRequirements) (s swarmobjects.Swap) {
	if r.SwapBytes != nil {
		s.SwapBytes = &r.SwapBytes.Value
	}
	if r.MemorySwappiness != nil {
		s.MemorySwappiness = &r.MemorySwappiness.Value
	}
	return s
}

func objects(all *api.StoreSnapshot) *swarmobjects.Objects {
	o := &swarmobjects.Objects{Predefined: map[string]string{}, RegistryAuth: map[string]string{}, Swap: map[string]swarmobjects.Swap{}, Unreadable: map[string]string{}}
	for _, s := range all.Services {
		service, err := convert.ServiceFromGRPC(*s)
		if err != nil { // of a kind that this version does not know
			service.ID, service.Spec.Name, service.Spec.Labels = s.ID, s.Spec.Annotations.Name, s.Spec.Annotations.Labels
			o.Unreadable[s.ID] = err.Error()
		}
		o.Services = append(o.Services, service)
		if c := s.Spec.Task.GetContainer(); c != nil && c.PullOptions != nil && c.PullOptions.RegistryAuth != "" {
			o.RegistryAuth[s.ID] = c.PullOptions.RegistryAuth
		}
		if r := s.Spec.Task.Resources; r != nil {
			o.Swap[s.ID] = swapOf(r)
		}
	}
	o.Secrets = append(o.Secrets, lists.Map(all.Secrets, convert.SecretFromGRPC)...)
	for _, c := range all.Configs {
		o.Configs = append(o.Configs, convert.ConfigFromGRPC(c))
	}
	for _, n := range all.Networks {
		if _, local := n.Spec.Annotations.Labels[labelPredefined]; local {
			o.Predefined[n.ID] = n.Spec.Annotations.Name
			continue
		}
		// What was asked for, but for the subnets: those are the ones that it had.
		asked := *n
		asked.DriverState = n.Spec.DriverConfig
		if asked.IPAM == nil {
			asked.IPAM = n.Spec.IPAM
		}
		o.Networks = append(o.Networks, convert.BasicNetworkFromGRPC(asked))
	}
	for _, v := range all.Volumes {
		held := swarmobjects.ClusterVolume{ID: v.ID, Name: v.Spec.Annotations.Name, Group: v.Spec.Group}
		if v.Spec.Driver != nil {
			held.Driver = v.Spec.Driver.Name
		}
		o.ClusterVolumes = append(o.ClusterVolumes, held)
	}
	for _, n := range all.Nodes {
		o.Nodes = append(o.Nodes, convert.NodeFromGRPC(*n))
	}
	return o
}
