package repourl

import (
	"strconv"
	"strings"
	"testing"
)

// What there is. Who adds a parameter adds it to Buckets: the reference of repository then
// names it, and the configuration and the repositories take it.
func TestParametersThatExist(t *testing.T) {
	want := `s3: region, endpoint, use_path_style, profile, role, accelerate, dualstack, fips, ssetype, kmskeyid, request_checksum_calculation, response_checksum_validation, part_size
gs: 
azblob: storage_account, part_size
`
	var have strings.Builder
	for _, b := range Buckets {
		have.WriteString(b.Scheme + ": " + names(b.Parameters) + "\n")
		for _, p := range b.Parameters {
			if p.Doc == "" || secretName.MatchString(p.Name) {
				t.Errorf("%s of %s:// has no text for the reference, or the name of a key", p.Name, b.Scheme)
			}
		}
	}
	if have.String() != want {
		t.Errorf("the parameters are\n%s\nand not\n%s", have.String(), want)
	}
}

func TestGoodURLs(t *testing.T) {
	for _, good := range []string{
		"file:///srv/backups", "file:///srv/backups/", "file://localhost/srv/backups", "file:///srv/with%20space",
		"file:///C%3A/backups", "file:///srv/backups%20", // where the first release had made these directories
		"s3://bucket", "s3://bucket/", "s3://my-bucket/swarm/backups?region=eu-west-1", "gs://bucket/swarm", "azblob://container?storage_account=acct",
		"s3://b?endpoint=http://127.0.0.1:7070&use_path_style=false", "s3://b?endpoint=https%3A%2F%2Fminio.example.com%3A9000&profile=backup",
		"s3://b?ssetype=aws:kms&kmskeyid=abc&role=arn:aws:iam::123456789012:role/x&dualstack=true&fips=false&accelerate=true",
		"s3://b?request_checksum_calculation=when_required&response_checksum_validation=when_supported", "s3://b?endpoint=&fips=&role=",
	} {
		if u, wrong := Parse(good); u == nil || len(wrong) > 0 {
			t.Errorf("%s: %v", good, wrong)
		}
	}
}

func TestBadURLs(t *testing.T) {
	for bad, want := range map[string]string{
		"":                                      "must begin with a scheme",
		"/srv/backups":                          "must begin with a scheme",
		"ftp://b":                               "there are no ftp:// repositories, only file://, sftp://, s3://, gs:// and azblob://",
		"http://[::1":                           "can't be read",
		"s3://AKIA:hu/sh@bucket":                "can't be read",
		"https://a.blob.example.net/c?sig=hush": "could be a key",
		"b.s3.example.net/?X-Signature=hush":    "could be a key",
		"file:srv":                              "absolute",
		"file://srv/backups":                    "no host",
		"file://./srv":                          "no host",
		"file://u:hush@/srv":                    "user or password",
		"file:///srv?create_dir=1":              "neither a query",
		"file:///srv#x":                         "nor a fragment",
		"file:///":                              "root directory",
		"file:////":                             "root directory",
		"file:///srv%00x":                       "plain one",
		"file:///srv//a":                        "plain one",
		"s3://":                                 "no bucket",
		"s3:///path":                            "no bucket",
		"s3:bucket":                             "no bucket",
		"s3://AKIA:hush@bucket":                 "user or password",
		"s3://hush@bucket":                      "user or password",
		"s3://minio:9000/bucket":                "endpoint",
		"s3://b/../c":                           "single slashes",
		"s3://b/a//c":                           "single slashes",
		"s3://b/a%20c":                          "single slashes",
		"s3://b#x":                              "fragment",
		"s3://b?access_key=hush":                "could hold a key",
		"s3://b?secret=hush":                    "could hold a key",
		"s3://b?X-Amz-Signature=hush":           "could hold a key",
		"s3://b?aws_secret_access_key=hush":     "could hold a key",
		"azblob://c?sas_token=hush":             "could hold a key",
		"azblob://c?sig=hush":                   "could hold a key",
		"azblob://c?domain=example.com":         "not known",
		"gs://b?private_key_path=hush":          "could hold a key",
		"gs://b?region=x":                       "takes no parameters",
		"s3://b?prefix=a/":                      "Write s3://b/ and the prefix",
		"s3://b?anonymous=true":                 "The known parameters are region, endpoint",
		"s3://b?region=a&region=b":              "region is given more than once",
		"s3://b?use_path_style=yes":             "Write true or false",
		"s3://b?fips=1":                         "Write true or false",
		"s3://b?endpoint=minio:9000":            "server's address",
		"s3://b?endpoint=https://u:hush@minio":  "server's address",
		"s3://b?endpoint=https://m?token%3Dhus": "server's address",
		"s3://b?ssetype=mine":                   "ssetype has an unknown value",
		"s3://b?role=admin":                     "ARN",
		"s3://b?request_checksum_calculation=x": "when_supported or when_required",
		"s3://b?a=%zz":                          "can't be read",
		"s3://b?region=eu west":                 "region contains a space",
		" file:///srv/b":                        "before or after it",
		"file:///srv/b\r\n":                     "before or after it",
		"s3://b\n":                              "before or after it",
		"\ufefffile:///srv/b":                   "before or after it",
		"s3://b ":                               "before or after it",
	} {
		_, wrong := Parse(bad)
		if len(wrong) != 1 || !strings.Contains(wrong[0].Text+". "+wrong[0].Remedy, want) {
			t.Errorf("%s: %v", bad, wrong)
			continue
		}
		if p := wrong[0]; strings.Contains(p.Text+p.Remedy, "hush") || strings.Contains(bad, "hu") && !p.Secret {
			t.Errorf("%s: a key can be seen: %v", bad, p)
		}
		if untidy := bad == "file:///srv//a"; wrong[0].Untidy != untidy {
			t.Errorf("%s: untidy is %v", bad, !untidy)
		}
	}
}

// TestOddDirectories: the first release made backups in these directories, so they are named and used.
func TestOddDirectories(t *testing.T) {
	for raw, directory := range map[string]string{
		"file:///~/b": "/~/b", "file:///$HOME/b/": "/$HOME/b", "file:///${HOME}/b": "/${HOME}/b", "file:///C:/backups": "/C:/backups",
		"file:///srv/b ": "/srv/b ", "file:///srv /b": "/srv /b", "file:///srv/ b": "/srv/ b",
	} {
		u, wrong := Parse(raw)
		if u == nil || len(wrong) != 1 || !wrong[0].Odd || wrong[0].Secret || !strings.HasSuffix(wrong[0].Text, strconv.Quote(directory)) {
			t.Errorf("%s: %v", raw, wrong)
		}
	}
}
