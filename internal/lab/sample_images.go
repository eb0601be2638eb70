package lab

import (
	"context"
	"crypto/sha256"
	_ "embed" // the scripts
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

var (
	//go:embed sample/image_tools.sh
	imageToolsScript string
	//go:embed sample/images.sh
	imagesScript string
)

// sampleImages returns the directory with the sample's images.
func sampleImages(ctx context.Context, say Progress) (string, error) {
	return builtImages(ctx, imagesScript, "postgresql-15 docker-registry haproxy tzdata", say)
}

// builtImages returns the directory with the images that a script makes of packages, and builds it if it is
// not cached.
func builtImages(ctx context.Context, script, packages string, say Progress) (string, error) {
	script = imageToolsScript + script + "IMAGES\n"
	sum := sha256.Sum256([]byte(script))
	dir := filepath.Join(Root, fmt.Sprintf("sample-%x", sum[:6]))
	if exists(dir) {
		return dir, nil
	}
	unlock, err := lockFile(ctx, filepath.Join(Root, "lock"), "the lock of all labs", say)
	if err != nil {
		return "", err
	}
	defer unlock()
	if exists(dir) {
		return dir, nil
	}
	say("building the sample's images from Debian's packages; they are kept for the next lab")
	tmp, err := os.MkdirTemp(Root, ".building-")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(tmp) }()
	packages = "--no-upgrade " + packages
	if _, err := exec.LookPath("/bin/busybox"); err != nil { // two packages have it, and each removes the other
		packages += " busybox-static"
	}
	_, err = run(ctx, "unshare", "--mount", "--propagation", "private",
		"env", "OUT="+tmp, "PACKAGES="+packages, "FROM=", "SUITE=", "ENGINE=", "sh", "-c", layerScript+script)
	if err != nil {
		return "", fmt.Errorf("the sample's images can't be built; the machine must reach its package mirror: %w", err)
	}
	return dir, os.Rename(filepath.Join(tmp, "images"), dir)
}

// condaPrograms installs each name's packages from conda-forge into a directory of that name, and returns the
// directory that holds these.
func condaPrograms(ctx context.Context, packagesByName map[string]string) (string, error) {
	conda := filepath.Join(Root, "conda")
	for name, packages := range packagesByName {
		prefix := filepath.Join(conda, name)
		if exists(filepath.Join(prefix, "conda-meta", "history")) {
			continue
		}
		args := append([]string{"create", "-y", "-p", prefix, "-c", "conda-forge", "--override-channels"}, strings.Fields(packages)...)
		if _, err := run(ctx, "micromamba", args...); err != nil {
			_ = os.RemoveAll(prefix)
			return "", fmt.Errorf("micromamba can't install %s from conda-forge: %w", packages, err)
		}
	}
	return conda, nil
}

// importAs makes an image of a root file system, unless the engine has one of that name. settings are lines of a Dockerfile.
func (e *engine) importAs(ctx context.Context, file, reference string, settings ...string) error {
	if e.call(ctx, http.MethodGet, "/images/"+reference+"/json", nil, nil) == nil {
		return nil
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	query := url.Values{"fromSrc": {"-"}, "repo": {reference}, "changes": settings}
	return e.call(ctx, http.MethodPost, "/images/create?"+query.Encode(), f, nil)
}
