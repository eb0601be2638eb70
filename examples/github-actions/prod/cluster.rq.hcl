cluster "prod" {
  prune_nodes = true
}

locals {
  scheduler  = "m1" # the node that makes the hourly backup
  bucket     = "s3://example-backups/prod?region=eu-central-1"
  recipients = ["age10eyh46jjryc85nrdsqfwru3fdssfhr4rhw3jugfffpvgp9nh04ls26cyl6"]
}

node "managers" {
  for_each = toset(["m1", "m2", "m3"])
  address  = local.addresses[each.key]
  role     = "manager"
}

node "web1" {
  address = local.addresses.web1
  role    = "worker"
}

node "db1" {
  address = local.addresses.db1
  role    = "worker"
  labels  = { db = "true" }
}
