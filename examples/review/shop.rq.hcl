node "w1" {
  address = "10.0.0.21"
  role    = "worker"
  labels  = { db = "true" }
}

node "w2" {
  address      = "10.0.0.22"
  role         = "worker"
  availability = "drain" # the change under review
}

backup "state" {
  repository = "local"
  max_age    = "24h"
  swarm {}
  applications {}
}
