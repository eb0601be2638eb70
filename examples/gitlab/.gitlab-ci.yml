include: .gitlab/requeen*.yml
