# What to be told about the portal itself. For Prometheus' rule_files; the job that scrapes its /metrics is called `gatehouse`.
groups:
  - name: gatehouse
    rules:
      - alert: GatehouseIsDown
        expr: up{job="gatehouse"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The portal does not answer.
      - alert: GatehouseWatchesNothing
        expr: gatehouse_watcher_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Nobody watches the clusters, so that nobody knows what runs.
      - alert: GatehouseLogHalted
        expr: audit_halted == 1 or audit_seal_lag_seconds > 60
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Events are written down, and no longer sealed in the audit log.
      - alert: GatehouseLogAlarm
        expr: sum by (kind) (audit_alarms) > 0
        labels: {severity: critical}
        annotations:
          summary: "The audit log has an alarm: {{ $labels.kind }}."
      - alert: GatehouseStreamBehind
        expr: audit_stream_behind_seconds > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.destination }} lacks entries of the audit log that are {{ $value | humanizeDuration }} old."
      - alert: GatehousePartInTrouble
        expr: gatehouse_part_trouble == 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.group }}: {{ $labels.part }} is in trouble; /system/ says why, and what to do."
