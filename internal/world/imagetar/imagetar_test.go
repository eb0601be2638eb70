package imagetar

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

func digestOf(text string) string { return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(text))) }

func blobOf(text string) string { return ociDescriptor{digestOf(text)}.blobPath() }

// files are those of an archive. A text that begins with linkMark is a link.
type files map[string]string

const linkMark = "-> "

func (f files) blob(text string) (digest string) {
	f[blobOf(text)] = text
	return digestOf(text)
}

func (f files) archive(t *testing.T) *bytes.Buffer {
	t.Helper()
	var packed bytes.Buffer
	out := tar.NewWriter(&packed)
	for _, name := range slices.Sorted(maps.Keys(f)) {
		header, text := fileHeader(name, int64(len(f[name]))), f[name]
		if target, isLink := strings.CutPrefix(text, linkMark); isLink {
			header, text = &tar.Header{Name: name, Typeflag: tar.TypeSymlink, Linkname: target}, ""
		}
		must(t, out.WriteHeader(header))
		_, err := io.WriteString(out, text)
		must(t, err)
	}
	must(t, out.Close())
	return &packed
}

func filesOf(t *testing.T, archive io.Reader) files {
	t.Helper()
	f := files{}
	for in := tar.NewReader(archive); ; {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			return f
		}
		must(t, err)
		text, err := io.ReadAll(in)
		must(t, err)
		if f[header.Name] = string(text); header.Typeflag == tar.TypeSymlink {
			f[header.Name] = linkMark + header.Linkname
		}
	}
}

func (f files) mustBe(t *testing.T, want files) {
	t.Helper()
	if !maps.Equal(f, want) {
		t.Errorf("the archive has\n%.90q, want\n%.90q", f, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type piece struct{ bytes.Buffer }

func (*piece) Close() error { return nil }

// split returns the files of each image's archive, and the bytes of all pieces.
func split(t *testing.T, all files, ids ...string) (images map[string]files, written int, err error) {
	t.Helper()
	pieces := map[string]*piece{}
	archives, err := Split(all.archive(t), ids, func(name string) (io.WriteCloser, error) {
		pieces[name] = new(piece)
		return pieces[name], nil
	})
	images = map[string]files{}
	for id, a := range archives {
		var joined []byte
		for _, name := range a.Pieces {
			joined = append(joined, pieces[name].Bytes()...)
		}
		images[id] = filesOf(t, bytes.NewReader(joined))
		if a.Bytes != int64(len(joined)) || a.Files != int64(len(images[id])) {
			t.Errorf("%+v, of %d bytes and %d files", a, len(joined), len(images[id]))
		}
	}
	for _, p := range pieces {
		written += p.Len()
	}
	return images, written, err
}

var base = strings.Repeat("base", minOmittableLayerBytes/4) + "odd"

func config(name string) string { return fmt.Sprintf(`{"config":{"Cmd":[%q]}}`, name) }

func TestSplitFollowsTheLinksOfOldEngines(t *testing.T) {
	a, b := `{"Config":"a.json","Layers":["1/layer.tar"]}`, `{"Config":"b.json","Layers":["2/layer.tar","3/layer.tar"]}`
	all := files{"a.json": config("a"), "b.json": config("b"), "1/layer.tar": base, "1/VERSION": "1.0", "2/layer.tar": "own",
		"3/layer.tar": linkMark + "../1/layer.tar", classicManifestFileName: "[" + a + "," + b + "]"}
	images, written, err := split(t, all, digestOf(config("b")), digestOf(config("a")))
	must(t, err)
	images[digestOf(config("a"))].mustBe(t, files{"a.json": config("a"), "1/layer.tar": base, classicManifestFileName: "[" + a + "]\n"})
	images[digestOf(config("b"))].mustBe(t, files{"b.json": config("b"), "1/layer.tar": base, "2/layer.tar": "own",
		"3/layer.tar": linkMark + "../1/layer.tar", classicManifestFileName: "[" + b + "]\n"})
	if written > len(base)*3/2 {
		t.Errorf("%d bytes are written for a base of %d", written, len(base))
	}
}

// layout returns the archive of images on one base, and their IDs. In the containerd store an ID is that of an index.
func layout(isContainerd bool, names ...string) (f files, ids []string) {
	f = files{ociLayoutFileName: `{"imageLayoutVersion":"1.0.0"}`}
	var manifests, entries []string
	for _, name := range names {
		id := f.blob(config(name))
		top := f.blob(fmt.Sprintf(`{"config":{"digest":%q},"layers":[{"digest":%q},{"digest":%q}]}`, id, f.blob(base), f.blob("layer "+name)))
		if isContainerd {
			attestation := f.blob(fmt.Sprintf(`{"layers":[{"digest":%q}]}`, f.blob(fmt.Sprintf(`{"built":%q}`, name))))
			top = f.blob(fmt.Sprintf(`{"manifests":[{"digest":%q},{"digest":%q},{"digest":%q}]}`, digestOf("another platform"), top, attestation))
			id = top
		}
		ids, manifests = append(ids, id), append(manifests, fmt.Sprintf(`{"digest":%q,"annotations":{"of":%q}}`, top, name))
		entries = append(entries, fmt.Sprintf(`{"Config":%q,"Layers":[%q,%q]}`, blobOf(config(name)), blobOf(base), blobOf("layer "+name)))
	}
	f[ociIndexFileName], f[classicManifestFileName] = `{"manifests":[`+strings.Join(manifests, ",")+`],"schemaVersion":2}`, "["+strings.Join(entries, ",")+"]\n"
	return f, ids
}

func TestSplitMakesWhatAnEngineSavesOfOneImage(t *testing.T) {
	for _, isContainerd := range []bool{false, true} {
		all, ids := layout(isContainerd, "a", "b", "incomplete")
		delete(all, blobOf("layer incomplete"))
		images, _, err := split(t, all, append(ids, ids[0], digestOf("absent"))...)
		if err != nil || len(images) != 2 {
			t.Fatalf("%d images, %v", len(images), err)
		}
		for i, name := range []string{"a", "b"} {
			alone, _ := layout(isContainerd, name)
			images[ids[i]].mustBe(t, alone)
		}
		if _, _, err := split(t, all, ids[0]); err == nil {
			t.Error("an element of the index is dropped without an error")
		}
	}
}

func TestSplitListsAnImageThatTheIndexLacks(t *testing.T) {
	all, ids := layout(false, "a", "b")
	last, _ := layout(false, "b")
	all[ociIndexFileName] = last[ociIndexFileName]
	images, _, err := split(t, all, ids...)
	must(t, err)
	want, _ := layout(false, "a")
	for _, text := range want {
		if strings.Contains(text, `"layers"`) {
			want[ociIndexFileName] = fmt.Sprintf(`{"manifests":[{"mediaType":%q,"digest":%q,"size":%d}],"schemaVersion":2}`, ociManifestMediaType, digestOf(text), len(text))
		}
	}
	images[ids[0]].mustBe(t, want)
}

// skipping counts the bytes that it has passed over.
type skipping struct {
	*bytes.Buffer
	skipped int64
}

func (s *skipping) Skip(n int64) error {
	s.skipped += int64(len(s.Next(int(n))))
	return nil
}

func TestOmitLeavesOutOnlyLoadedLayers(t *testing.T) {
	whole, _ := layout(false, "a")
	var out bytes.Buffer
	copied, err := OmitLoadedLayers(&out, whole.archive(t), nil)
	if err != nil || !slices.Equal(copied, []string{blobOf(base)}) {
		t.Fatalf("%q, %v", copied, err)
	}
	filesOf(t, &out).mustBe(t, whole)
	lacking, skips := maps.Clone(whole), &skipping{Buffer: whole.archive(t)}
	delete(lacking, blobOf(base))
	for _, archive := range []io.Reader{whole.archive(t), skips} {
		out.Reset()
		_, err := OmitLoadedLayers(&out, archive, map[string]bool{blobOf(base): true, blobOf(config("a")): true})
		must(t, err)
		filesOf(t, &out).mustBe(t, lacking)
	}
	if skips.skipped < int64(len(base)) {
		t.Errorf("only %d bytes were skipped", skips.skipped)
	}
}

func TestDamageBehindAnArchiveIsReported(t *testing.T) {
	whole, ids := layout(false, "a")
	damage := errors.New("the digest differs")
	damaged := func() io.Reader { return io.MultiReader(whole.archive(t), iotest.ErrReader(damage)) }
	_, omitting := OmitLoadedLayers(io.Discard, damaged(), nil)
	_, splitting := Split(damaged(), ids, func(string) (io.WriteCloser, error) { return new(piece), nil })
	if !errors.Is(omitting, damage) || !errors.Is(splitting, damage) {
		t.Errorf("Omit: %v; Split: %v", omitting, splitting)
	}
}
