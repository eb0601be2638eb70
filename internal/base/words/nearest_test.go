package words

import "testing"

func TestNearest(t *testing.T) {
	known := []string{"address", "role", "connection", "stack.shop", "volume.shop_uploads", "volume.shop_db@w1", "volume.pgdata", "image.nginx:1",
		"directory./srv/wiki/pages", "directory./srv/wiki/files", "secret.cache", "volume.wiki_cache"}
	for typed, want := range map[string]string{
		"adress": "address", "Address": "address", "connections": "connection", "rloe": "role", "x": "", "": "", "labels": "",
		"volume.uploads": "volume.shop_uploads", "volume.uplods": "volume.shop_uploads", "shop_upload": "volume.shop_uploads",
		"volume.shop_pgdata": "volume.pgdata", "volume.shop_db@worker9": "volume.shop_db@w1", "volume.cache": "volume.wiki_cache",
		"service.shop": "stack.shop", "image.nginx": "image.nginx:1", "volume.pages": "directory./srv/wiki/pages", "volume.logs": "",
		"directory./srv/wiki/page": "directory./srv/wiki/pages", "directory./srv/wiki/.env": "",
	} {
		if got := NearestSimilarName(typed, known); got != want {
			t.Errorf("%q: %q, want %q", typed, got, want)
		}
	}
}
