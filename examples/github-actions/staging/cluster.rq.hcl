cluster "staging" {
  prune_nodes = true
}

locals {
  scheduler  = "m1" # the node that makes the hourly backup
  bucket     = "s3://example-staging-backups/staging?region=eu-central-1"
  recipients = ["age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"]
}

node "m1" {
  address = local.addresses.m1
  role    = "manager"
}

node "db1" {
  address = local.addresses.db1
  role    = "worker"
  labels  = { db = "true" }
}
