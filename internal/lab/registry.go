package lab

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// RegistryPassword is the password of the lab's private registry.
const RegistryPassword = "login-of-the-lab"

const (
	registryNode = "r1"
	registryUser = "shop"
	registryHash = "$2a$04$2wwQ8b/x6.Yzp5JzIFFl3.8ZWgE7oSYhbiq7odYA94o87egWILlOi" // bcrypt of RegistryPassword
	registryPEM  = "registry.pem"                                                 // in the lab's directory
)

const startRegistry = `set -e
[ -z "$(docker ps -aq --filter name=^registry$)" ] || exit 0
mkdir -p /etc/registry
cd /etc/registry
echo '%s' >users
echo '%s' >tls.pem
cat >config.yml <<'END'
version: 0.1
storage: {filesystem: {rootdirectory: /images}}
http: {addr: ":5000", tls: {certificate: /etc/registry/tls.pem, key: /etc/registry/tls.pem}}
auth: {htpasswd: {realm: lab, path: /etc/registry/users}}
END
docker run -d --name registry --restart always --network host -v /etc/registry:/etc/registry -v registry:/images \
	localhost/registry:2 docker-registry serve /etc/registry/config.yml
`

// registryAddress is where the private registry answers, once the lab has one.
func (s *state) registryAddress() string { return fmt.Sprintf("%s.%d:5000", s.Prefix, registryBase+1) }

// registryTrust returns the path and the content of the file by which an engine trusts the registry. The
// content is empty while the lab has no registry.
func (s *state) registryTrust() (path, certificate string) {
	text, _ := os.ReadFile(s.path(registryPEM))
	if block, _ := pem.Decode(text); block != nil {
		certificate = string(pem.EncodeToMemory(block))
	}
	return filepath.Join("etc/docker/certs.d", s.registryAddress(), "ca.crt"), certificate
}

// StartRegistry runs the private registry on the node r1, and returns its address once it answers.
func (l *Lab) StartRegistry(ctx context.Context, say Progress) (string, error) {
	images, err := sampleImages(ctx, say)
	if err != nil {
		return "", err
	}
	st, err := l.ensureRegistry(ctx, images)
	if err != nil {
		return "", err
	}
	return st.registryAddress(), st.login(ctx, registryNode)
}

// ensureRegistry runs a registry with TLS and a login on a node of its own, outside the swarm, and has every
// node trust it. It returns the lab's record with that node.
func (l *Lab) ensureRegistry(ctx context.Context, images string) (*state, error) {
	var st *state
	err := l.locked(ctx, func(locked *state) error {
		st = locked
		if err := st.writeRegistryKey(); err != nil {
			return err
		}
		if st.find(registryNode) == nil {
			st.find(st.addNode(roleRegistry).Name).Added = true
		}
		return l.bootAdded(ctx, st, *st.find(registryNode))
	})
	if err != nil {
		return nil, err
	}
	path, certificate := st.registryTrust()
	err = parallel(st.Nodes, func(n Node) error {
		if n.Broken != "" {
			return nil
		}
		_, err := st.exec(ctx, n.Name, fmt.Sprintf("mkdir -p /%s && echo '%s' >/%s", filepath.Dir(path), certificate, path))
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := st.engine(registryNode).importAs(ctx, filepath.Join(images, "registry.tar"), "localhost/registry:2"); err != nil {
		return nil, err
	}
	keys, err := os.ReadFile(st.path(registryPEM))
	if err != nil {
		return nil, err
	}
	_, err = st.exec(ctx, registryNode, fmt.Sprintf(startRegistry, registryUser+":"+registryHash, keys))
	return st, err
}

// writeRegistryKey writes the registry's self-signed certificate, followed by its key.
func (s *state) writeRegistryKey() error {
	if exists(s.path(registryPEM)) {
		return nil
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	address, _, _ := strings.Cut(s.registryAddress(), ":")
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "registry of lab " + s.Name}, IPAddresses: []net.IP{net.ParseIP(address)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0), IsCA: true, BasicConstraintsValid: true}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	return writeFile(s.path(registryPEM), append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...), 0o600)
}

// login logs root of a node in to the registry, and waits for the registry to start.
func (s *state) login(ctx context.Context, node string) error {
	var last error
	err := WaitFor(ctx, joinTimeout, "the registry to accept a login", func() (bool, error) {
		_, last = s.exec(ctx, node, fmt.Sprintf("echo %s | docker login -u %s --password-stdin %s", RegistryPassword, registryUser, s.registryAddress()))
		return last == nil, nil
	})
	if err != nil {
		return fmt.Errorf("%w (last: %w)", err, last)
	}
	return nil
}

// push puts an image into the registry, and returns its reference with the digest.
func (s *state) push(ctx context.Context, file, name string) (string, error) {
	reference := s.registryAddress() + "/" + name
	if err := s.engine(registryNode).importAs(ctx, file, reference); err != nil {
		return "", err
	}
	if err := s.login(ctx, registryNode); err != nil {
		return "", err
	}
	out, err := s.exec(ctx, registryNode, fmt.Sprintf("docker push -q %s >/dev/null && docker inspect -f '{{index .RepoDigests 0}}' %[1]s", reference))
	_, digest, _ := strings.Cut(strings.TrimSpace(out), "@")
	return reference + "@" + digest, err
}
