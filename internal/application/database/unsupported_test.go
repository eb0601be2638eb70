package database

import "testing"

func TestUnsupportedStoresByTheirImages(t *testing.T) {
	for image, want := range map[string]string{
		"elasticsearch": "Elasticsearch", "localhost/elasticsearch/elasticsearch": "Elasticsearch", "opensearchproject/opensearch": "OpenSearch",
		"localhost/mssql/server": "SQL Server", "dragonflydb/dragonfly": "", "bitnami/etcd": "", "rabbitmq": "",
		"opensearchproject/opensearch-dashboards": "", "localhost/elasticsearch/kibana": "", "vaultwarden/server": "", "server": "", "": "",
	} {
		if store, _ := UnsafeToCopyStoreForImage(image); store.Title != want {
			t.Errorf("%s runs %q, want %q", image, store.Title, want)
		}
	}
}

func TestOnlyTheDataOfAStoreIsUnsafeToCopy(t *testing.T) {
	store, _ := UnsafeToCopyStoreForImage("elasticsearch")
	for name, c := range map[string]struct {
		targets map[string][]string
		want    bool
	}{
		"the data directory":        {map[string][]string{"v": {"/usr/share/elasticsearch/data"}}, true},
		"a directory around it":     {map[string][]string{"v": {"/bitnami/elasticsearch"}}, true},
		"a volume beside the data":  {map[string][]string{"v": {"/repo"}, "data": {"/usr/share/elasticsearch/data"}}, false},
		"an unusual data directory": {map[string][]string{"v": {"/indices"}}, true},
		"its settings":              {map[string][]string{"v": {"/usr/share/elasticsearch/config/certs"}}, false},
		"unknown targets":           {nil, true},
	} {
		if got := store.MayKeepDataIn("v", c.targets); got != c.want {
			t.Errorf("%s may hold the data: %v", name, got)
		}
	}
}
