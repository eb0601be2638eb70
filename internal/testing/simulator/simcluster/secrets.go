package simcluster

import (
	"context"
	"fmt"
	"slices"

	swarmtypes "github.com/docker/docker/api/types/swarm"
	"github.com/moby/swarmkit/v2/api"
)

// This file simulates secrets that no service uses.

func createSecret(r request) (created swarmtypes.SecretCreateResponse, err error) {
	name := decode[swarmtypes.SecretSpec](r).Name
	if err = r.swarm.createSecret(name); err == nil {
		created.ID, err = r.swarm.secretID(name)
	}
	return created, err
}

func (s *swarm) createSecret(name string) error {
	spec := &api.SecretSpec{Annotations: api.Annotations{Name: name}, Data: []byte(name)}
	_, err := s.control.CreateSecret(context.Background(), &api.CreateSecretRequest{Spec: spec})
	return err
}

func (s *swarm) listSecrets() (secrets []swarmtypes.Secret) {
	for _, stored := range mustGet(s.control.ListSecrets(context.Background(), &api.ListSecretsRequest{})).Secrets {
		secret := swarmtypes.Secret{ID: stored.ID}
		secret.Spec.Name = stored.Spec.Annotations.Name
		secrets = append(secrets, secret)
	}
	return secrets
}

func (s *swarm) secretID(name string) (string, error) {
	secrets := s.listSecrets()
	at := slices.IndexFunc(secrets, func(secret swarmtypes.Secret) bool { return secret.Spec.Name == name })
	if at < 0 {
		return "", fmt.Errorf("no such secret: %s", name)
	}
	return secrets[at].ID, nil
}

func (s *swarm) removeSecret(name string) error {
	id, err := s.secretID(name)
	if err == nil {
		_, err = s.control.RemoveSecret(context.Background(), &api.RemoveSecretRequest{SecretID: id})
	}
	return err
}
