cluster "prod" {
}

node "m1" {
  address = "10.206.120.11"
  role    = "manager"

  connection {
    local = true
  }
}

repository "backups" {
  url        = "file:///srv/backups"
  recipients = ["age1yksar85dxxqq69z9waanqchfluw2qza7p5lxacvu45wxxd83rfrqeznxkr"]
  identity   = "test-only-identity.txt"
  verify_key = ["ed25519:ysEH0m8n9/ahUKgTu5dP/aFSYT2yWUH/PA2YW9UW+iE="]
  sign_key   = "test-only-sign.key"
}

backup "state" {
  repository = "backups"
  max_age    = "24h"
  swarm {
    consistency = "live"
  }
  applications {
    images = "none"
  }
  schedule {
    at = "03:10"
    on = "m1"
  }
  point_in_time {
    databases = ["database.shop_db"]
    every     = "1h"
    keep      = "7d"
  }
}
