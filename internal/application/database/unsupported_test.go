package database

import "testing"

func TestUnsupportedStoresByTheirImages(t *testing.T) {
	for image, want := range map[string]string{
		"elasticsearch": "Elasticsearch", "localhost/elasticsearch/elasticsearch": "Elasticsearch", "opensearchproject/opensearch": "OpenSearch",
		"localhost/mssql/server": "SQL Server", "dragonflydb/dragonfly": "Dragonfly", "bitnami/etcd": "", "rabbitmq": "",
		"opensearchproject/opensearch-dashboards": "", "localhost/elasticsearch/kibana": "", "vaultwarden/server": "", "server": "", "": "",
	} {
		if store, _ := UnsafeToCopyStoreForImage(image); store.Title != want {
			t.Errorf("%s runs %q, want %q", image, store.Title, want)
		}
	}
}
