package applications

import (
	"slices"
	"testing"
)

func TestDependenciesNeedAHost(t *testing.T) {
	db := Workload{Application: "shop-db", NamesByNetwork: map[string][]string{"net": {"shop-db", "postgres"}}}
	for want, texts := range map[bool][]string{
		true: {"PGHOST=shop-db", "DB_HOST=Postgres", "X=shop-db:5432", "X=tasks.shop-db", "DB_HOST=shop-db.net", "ES_HOSTS=a,shop-db", `HOSTS=["shop-db"]`,
			"URL=postgres://u:p@ss@shop-db/x", "X=jdbc:postgresql://shop-db/x", "X=redis://:pw@shop-db", "X=mongodb://a:1,shop-db/x", "X=u:p@tcp(shop-db)/x",
			"X=user=u host=shop-db", "X=Server=tcp:shop-db,1433;User=u", "X=pgsql:host=shop-db;dbname=x", "psql -h shop-db", "run --db-host shop-db", "X=http://shop-db?to=a@b"},
		false: {"POSTGRES_USER=postgres", "PASSWORD=shop-db", "DB_TYPE=postgres", "URL=postgres://postgres:123@other/shop-db", "URL=postgres://other", "DB_HOST=shop-db2",
			"DB_HOST=shop-db.example.com", "DIR=/var/postgres", "psql -U postgres", "HOST", ""},
	} {
		for _, text := range texts {
			for _, w := range []Workload{{Env: []string{text}}, {Args: []string{"sh", "-c", text}}} {
				w.Application, w.NamesByNetwork = "shop", map[string][]string{"net": {"shop"}}
				if got := InferApplicationDependencies([]Workload{w, db})["shop"]; slices.Equal(got, []string{"shop-db"}) != want {
					t.Errorf("with %q shop uses %v", text, got)
				}
			}
		}
	}
}

func TestRequiredEndsInACircle(t *testing.T) {
	if got := TransitiveDependencies(map[string][]string{"web": {"api"}, "api": {"db", "web"}, "blog": {"cache"}}, "web"); !slices.Equal(got, []string{"api", "db"}) {
		t.Error(got)
	}
}
