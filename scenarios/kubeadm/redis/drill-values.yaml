# A scheduled backup right after the fault would replace the snapshot with an empty one.
backup:
  suspend: true
