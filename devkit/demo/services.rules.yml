# Alerting rules for the demo services, based on the sandbox cluster's metrics.
groups:
  - name: services
    rules:
      - alert: RequestsFail
        expr: |
          100 * sum by (destination_workload, destination_workload_namespace)
            (rate(istio_requests_total{response_code=~"5.."}[20s]))
          / sum by (destination_workload, destination_workload_namespace)
            (rate(istio_requests_total[20s])) > 2
        for: 5s
        labels:
          severity: critical
          namespace: "{{ $labels.destination_workload_namespace }}"
        annotations:
          summary: "More than 2% of requests to {{ $labels.destination_workload }} are failing."
