image: redis:8
backup:
  schedule: "0 3 * * *"
  suspend: false
