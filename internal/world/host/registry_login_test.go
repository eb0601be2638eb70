package host

import "testing"

func TestARegistryGetsOnlyItsOwnLogin(t *testing.T) {
	const config = `{"auths": {"https://index.docker.io/v1/": {"auth": "aHViOmE6Yg=="}, "https://old.example/v2/": {"auth": "b2xkOmM="}},
		"credHelpers": {"cloud.example": "cloud"}}`
	output := func(script string, _ ...string) []byte {
		if script == credentialHelperScript {
			return []byte(`{"Username": "<token>", "Secret": "d"}`)
		}
		return []byte(config)
	}
	for reference, want := range map[string]registryLogin{
		"shop/app:1":           {Server: dockerHubCredentialsKey, Username: "hub", Password: "a:b"},
		"docker.io/shop/app":   {Server: dockerHubCredentialsKey, Username: "hub", Password: "a:b"},
		"old.example/app":      {Server: "old.example", Username: "old", Password: "c"},
		"old.example:5000/app": {Server: "old.example:5000"},
		"localhost/app":        {Server: "localhost"},
		"cloud.example/app":    {Server: "cloud.example", IdentityToken: "d"},
	} {
		if have := readStoredRegistryLogin(reference, output); have != want {
			t.Errorf("%s gets %+v, want %+v", reference, have, want)
		}
	}
}
