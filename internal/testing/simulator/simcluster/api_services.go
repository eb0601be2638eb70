package simcluster

import (
	"cmp"
	"context"
	"strings"

	swarmtypes "github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/daemon/cluster/convert"
	"github.com/moby/swarmkit/v2/api"

	"github.com/requeen/requeen/internal/base/lists"
)

func (s *swarm) services() []*api.Service {
	return mustGet(s.control.ListServices(context.Background(), &api.ListServicesRequest{})).Services
}

func listServices(r request) (list []swarmtypes.Service, _ error) {
	wanted := r.filters()
	for _, stored := range r.swarm.services() {
		s := mustGet(convert.ServiceFromGRPC(*stored))
		if !wanted.MatchKVList("label", s.Spec.Labels) || !wanted.FuzzyMatch("name", s.Spec.Name) {
			continue
		}
		if r.flag("status") {
			counts := mustGet(r.swarm.control.ListServiceStatuses(r.Context(), &api.ListServiceStatusesRequest{Services: []string{s.ID}})).Statuses[0]
			s.ServiceStatus = &swarmtypes.ServiceStatus{RunningTasks: counts.RunningTasks, DesiredTasks: counts.DesiredTasks,
				CompletedTasks: counts.CompletedTasks}
		}
		list = append(list, s)
	}
	return list, nil
}

func (s *swarm) inspectService(idOrName string) (swarmtypes.Service, error) {
	found := lists.Find(s.services(), func(s *api.Service) bool { return s.ID == idOrName || s.Spec.Annotations.Name == idOrName })
	if found == nil {
		return swarmtypes.Service{}, notFound("service " + idOrName + " not found")
	}
	return convert.ServiceFromGRPC(*found)
}

func createService(r request) (swarmtypes.ServiceCreateResponse, error) {
	id, err := r.swarm.createService(decode[swarmtypes.ServiceSpec](r))
	return swarmtypes.ServiceCreateResponse{ID: id}, err
}

func (s *swarm) createService(spec swarmtypes.ServiceSpec) (id string, _ error) {
	converted, err := storedSpec(spec)
	if err != nil {
		return "", err
	}
	created, err := s.control.CreateService(context.Background(), &api.CreateServiceRequest{Spec: &converted})
	if err != nil {
		return "", err
	}
	return created.Service.ID, nil
}

func updateService(r request) error {
	return r.swarm.editService(r.id, r.URL.Query().Get("rollback") == "previous", func(s *swarmtypes.Service) error {
		s.Spec, s.Version.Index = decode[swarmtypes.ServiceSpec](r), r.version().Index
		return nil
	})
}

func (s *swarm) editService(idOrName string, rollsBack bool, edit func(*swarmtypes.Service) error) error {
	service, err := s.inspectService(idOrName)
	if err != nil {
		return err
	}
	editErr := edit(&service)
	spec, err := storedSpec(service.Spec)
	if err := cmp.Or(editErr, err); err != nil {
		return err
	}
	update := &api.UpdateServiceRequest{ServiceID: service.ID, ServiceVersion: &api.Version{Index: service.Version.Index}, Spec: &spec}
	if rollsBack {
		update.Rollback = api.UpdateServiceRequest_PREVIOUS
	}
	_, err = s.control.UpdateService(context.Background(), update)
	return err
}

func listTasks(r request) (list []swarmtypes.Task, _ error) {
	wanted := r.filters()
	for _, name := range wanted.Get("service") {
		if _, err := r.swarm.inspectService(name); err != nil {
			return nil, err
		}
	}
	for _, t := range mustGet(r.swarm.control.ListTasks(r.Context(), &api.ListTasksRequest{})).Tasks {
		isOfService := wanted.ExactMatch("service", t.ServiceID) || wanted.ExactMatch("service", t.ServiceAnnotations.Name)
		isInState := wanted.ExactMatch("desired-state", strings.ToLower(t.DesiredState.String()))
		if isOfService && isInState && wanted.ExactMatch("node", t.NodeID) && wanted.ExactMatch("runtime", "container") {
			list = append(list, mustGet(convert.TaskFromGRPC(*t)))
		}
	}
	return list, nil
}

// storedSpec converts a spec, and encodes it once as gRPC would. That removes empty lists, which would make swarmkit
// replace tasks whose spec has not changed.
func storedSpec(spec swarmtypes.ServiceSpec) (stored api.ServiceSpec, _ error) {
	converted, err := convert.ServiceSpecToGRPC(spec)
	if err == nil {
		err = stored.Unmarshal(mustGet(converted.Marshal()))
	}
	return stored, err
}
