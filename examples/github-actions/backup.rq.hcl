# What all environments share. Each has a symbolic link to this file.

locals {
  # Written by: terraform output -json addresses > prod/addresses.json
  addresses = jsondecode(nonsensitive(file("addresses.json")))
}

repository "bucket" {
  url        = local.bucket
  recipients = local.recipients
  identity   = env("RQ_IDENTITY_FILE")
}

backup "all" {
  repository  = "bucket"
  max_age     = "2h"
  incremental = true

  swarm {
    consistency = "live"
  }

  applications {}

  keep {
    hourly = 24
    daily  = 7
    weekly = 4
  }

  schedule {
    every       = "1h"
    on          = local.scheduler
    authorize   = true
    environment = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"]
  }

  notify {
    urls = [env("ALERT_URL")]
  }
}

recovery {
  allow = ["start", "unlock", "force_new_cluster", "restore"]
}
