package lab

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
)

const meanFileSize = 30_000

// root returns the path on this machine of a running node's root directory.
func (s *state) root(node string) (string, error) {
	socket, err := s.socket(node)
	return strings.TrimSuffix(socket, "/run/docker.sock"), err
}

// fillServer writes the files of the sources that do not exist yet. The engine adopts a volume's directory.
func (s *state) fillServer(applications []Application) error {
	root, err := s.root(ServerNode)
	if err != nil {
		return err
	}
	for _, a := range applications {
		for _, source := range a.Sources {
			for i := range source.Files {
				if exists(root + source.file(i)) {
					continue
				}
				if err := source.write(root, i, 0); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (s Source) file(number int) string {
	return fmt.Sprintf("%s/%03d/%02d", s.Path, number/100, number%100)
}

// write gives a file its content of a night. Every other file is text, which compresses to a half; the others don't compress.
func (s Source) write(root string, number, night int) error {
	file := s.file(number)
	random := rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, file, " ", night)))
	content := make([]byte, 1000+random.Uint64()%(2*meanFileSize-2000))
	_, _ = random.Read(content) // it never fails
	if number%2 == 1 {
		content = hex.AppendEncode(nil, content[:len(content)/2])
	}
	if err := os.MkdirAll(root+filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(root+file, content, 0o644)
}

// ChangeServer rewrites every hundredth file and row. Each night, counted from 1, changes other ones.
func (l *Lab) ChangeServer(ctx context.Context, o Server, night int) error {
	st, err := loadState(l.dir)
	if err != nil {
		return err
	}
	root, err := st.root(ServerNode)
	if err != nil {
		return err
	}
	count := 0
	for _, a := range o.Applications() {
		for _, source := range a.Sources {
			for i := range source.Files {
				if count++; count%100 != night%100 {
					continue
				}
				if err := source.write(root, i, night); err != nil {
					return err
				}
			}
		}
		if a.Database == "" {
			continue
		}
		if _, err := st.exec(ctx, ServerNode, a.rowsCommand("change", night)); err != nil {
			return err
		}
	}
	return nil
}

// Page returns what the application answers while it has all of its files and rows.
func (a Application) Page() string {
	files := 0
	for _, s := range a.Sources {
		files += s.Files
	}
	if a.Database == "" {
		return fmt.Sprintf("files: %d\n", files)
	}
	return fmt.Sprintf("files: %d\nrows: %d\n", files, a.Rows)
}

// WaitServer waits until each application counts all of its files and rows.
func (l *Lab) WaitServer(ctx context.Context, o Server) error {
	for _, a := range o.Applications() {
		if err := l.WaitPage(ctx, ServerNode, a.Port, a.Page()); err != nil {
			return fmt.Errorf("%s: %w", a.Name, err)
		}
	}
	return nil
}

// ServerChecksums returns the checksums that the applications compute of all their files and rows, as a text to compare.
func (l *Lab) ServerChecksums(ctx context.Context, o Server) (string, error) {
	var all strings.Builder
	for _, a := range o.Applications() {
		page, err := l.get(ctx, ServerNode, a.Port, "/cgi-bin/index.cgi?checksums")
		if err != nil {
			return "", fmt.Errorf("%s: %w", a.Name, err)
		}
		if !strings.HasPrefix(page, a.Page()+"checksum") {
			return "", fmt.Errorf("%s lacks files or rows; it answers %q", a.Name, page)
		}
		fmt.Fprintf(&all, "%s\n%s", a.Name, page)
	}
	return all.String(), nil
}
