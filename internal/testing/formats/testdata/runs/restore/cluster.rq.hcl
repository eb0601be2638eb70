cluster "sim" {
}

node "m1" {
  address = "192.0.2.11"
  role    = "manager"
}

node "w1" {
  address = "192.0.2.12"
  role    = "worker"
}

repository "backups" {
  url        = "file:///srv/backups"
  recipients = ["age1yksar85dxxqq69z9waanqchfluw2qza7p5lxacvu45wxxd83rfrqeznxkr"]
  identity   = "test-only-identity.txt"
}

backup "state" {
  repository = "backups"
  max_age    = "24h"

  swarm {
    consistency = "live"
  }

  applications {}
}

recovery {
  allow = ["restore"]
}
