# Alerting rules for Gatehouse. Add this file to Prometheus' rule_files and name the job that scrapes /metrics `gatehouse`.
groups:
  - name: gatehouse
    rules:
      - alert: GatehouseIsDown
        expr: up{job="gatehouse"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Gatehouse is not responding.
      - alert: GatehouseWatchesNothing
        expr: gatehouse_watcher_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The watcher is not running, so the live state of clusters is unknown.
      - alert: GatehouseLogHalted
        expr: audit_halted == 1 or audit_seal_lag_seconds > 60
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Audit events are being recorded but not added to the signed audit log.
      - alert: GatehouseLogAlarm
        expr: sum by (kind) (audit_alarms) > 0
        labels: {severity: critical}
        annotations:
          summary: "Audit log integrity alert: {{ $labels.kind }}."
      - alert: GatehouseStreamBehind
        expr: audit_stream_behind_seconds > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Audit streaming to {{ $labels.destination }} is {{ $value | humanizeDuration }} behind."
      - alert: GatehousePartInTrouble
        expr: gatehouse_part_trouble == 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.group }}: {{ $labels.part }} is unhealthy. See /system/ for the cause and the fix."
