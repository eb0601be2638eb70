package pipeline

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"
)

// archivePinFileName is the name of the file that selects the requeen archive which jobs install. Its only line has the archive's
// SHA-256 and URL.
const archivePinFileName = "requeen.pin"

const downloadTimeout = 10 * time.Minute

var (
	pinLinePattern   = regexp.MustCompile(`(?m)^[0-9a-f]{64} +\S+`)
	isReleaseVersion = regexp.MustCompile(`^\d+\.\d+\.\d+(-[a-z]+\.?\d*)?$`).MatchString
)

// releaseURL returns the URL of a version's linux/amd64 archive, or "" if the version is not a release.
func releaseURL(version string) string {
	if !isReleaseVersion(version) {
		return ""
	}
	const format = "https://github.com/requeen/requeen/releases/download/v%[1]s/requeen_%[1]s_linux_amd64.tar.gz"
	return fmt.Sprintf(format, version)
}

// downloadAndBuildPinLine downloads an archive, and returns the line of archivePinFileName that selects it.
func downloadAndBuildPinLine(ctx context.Context, address string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	u, err := url.Parse(address)
	if err != nil || u.User != nil {
		return "", errors.New("the URL is invalid, or contains a login, which must not be committed")
	}
	body, err := openURL(ctx, u)
	if err != nil {
		return "", err
	}
	defer func() { _ = body.Close() }()
	sum := sha256.New()
	if err := checkArchiveHasBinary(io.TeeReader(body, sum)); err != nil {
		return "", fmt.Errorf("%s is not a .tar.gz archive with the file DIRECTORY/requeen: %w", u, err)
	}
	if _, err := io.Copy(sum, body); err != nil {
		return "", err
	}
	return fmt.Sprintf("%x %s", sum.Sum(nil), u), nil
}

func openURL(ctx context.Context, u *url.URL) (io.ReadCloser, error) {
	if u.Scheme == "file" && u.Host == "" {
		return os.Open(u.Path)
	}
	if u.Scheme != "https" && u.Scheme != "http" {
		return nil, errors.New("the URL must begin with https://, http:// or file:///")
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept-Encoding", "identity") // The checksum must cover the same bytes that curl receives.
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		_ = response.Body.Close()
		return nil, fmt.Errorf("%s returned %s", u, response.Status)
	}
	return response.Body, nil
}

// checkArchiveHasBinary returns an error unless a .tar.gz archive has the file requeen in a top-level directory.
func checkArchiveHasBinary(archive io.Reader) error {
	unzipped, err := gzip.NewReader(archive)
	if err != nil {
		return err
	}
	for files := tar.NewReader(unzipped); ; {
		file, err := files.Next()
		if err != nil {
			return err
		}
		if _, name, _ := strings.Cut(file.Name, "/"); name == "requeen" {
			return nil
		}
	}
}
