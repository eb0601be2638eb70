# One server under a panel such as Dokploy or CapRover. The panel writes the services and
# builds their images on the host, so nothing here names an application.

cluster "server" {}

node "vps" {
  address = "203.0.113.10"
  role    = "manager"

  connection {
    local = true
  }
}

repository "offsite" {
  url        = "s3://example-backups/server?region=eu-central-1"
  recipients = ["age10eyh46jjryc85nrdsqfwru3fdssfhr4rhw3jugfffpvgp9nh04ls26cyl6"]
  identity   = "/root/requeen-identity.txt"
}

backup "all" {
  repository = "offsite"
  max_age    = "24h"

  swarm {
    consistency = "live"
  }

  # The panel's own directory and database are found like any application's.
  # PostgreSQL is copied while it runs.
  applications {
    exclude = ["directory./etc/dokploy/logs"]
  }

  keep {
    daily  = 7
    weekly = 4
  }
}

recovery {
  allow = ["start", "unlock", "force_new_cluster", "restore"]
}
