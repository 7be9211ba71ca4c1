# Prometheus alert rules for the metrics of sundog-console. Name this file under `rule_files`.
# Several consoles may export one cluster, so the rules aggregate over `job` and `instance`.
groups:
  - name: sundog-exporter
    rules:
      - alert: SundogMetricsAbsent
        expr: absent(sundog_cluster_reachable)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Prometheus receives no metrics from Sundog
          description: No console is being scraped. Check the console's service, the token and the certificate.

      # After a cluster is removed on purpose, this alert resolves after a day.
      - alert: SundogClusterMetricsAbsent
        expr: |
          max by (cluster) (count_over_time(sundog_cluster_reachable[1d]))
            unless on (cluster) sundog_cluster_reachable
            unless on () absent(sundog_cluster_reachable)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The metrics of cluster {{ $labels.cluster }} have stopped
          description: No console of this cluster is being scraped. Check the console's service on its nodes.

      - alert: SundogClusterUnreachable
        expr: max by (cluster) (sundog_cluster_reachable) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No coordinator of cluster {{ $labels.cluster }} responds
          description: The cluster's health is unknown. Run 'sundog status' on its nodes.

      - alert: SundogHealthUnknown
        expr: min by (cluster) (sundog_cluster_health{state="unknown"}) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Cluster {{ $labels.cluster }} does not report its health
          description: Its coordinator reports no health that this console knows. Run sundog health on one of its nodes.

      - alert: SundogScrapeIncomplete
        expr: max by (cluster, part) (sundog_scrape_success) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Cluster {{ $labels.cluster }} does not report its {{ $labels.part }} in time
          description: These metrics are missing. Check the load of the nodes, and 'sundog log'.

  - name: sundog-health
    rules:
      - alert: SundogCriticalProblem
        expr: max by (cluster, code, kind, subject, node) (sundog_problem{severity="critical", planned="false"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }}: {{ $labels.code }} ({{ $labels.subject }})"
          description: Run 'sundog health' on a node for the details and the remedy.

      # A group that fails over and over has a new problem at each step, and none lasts long enough for the rule above.
      - alert: SundogClusterUnstable
        expr: |
          max by (cluster) (sundog_problem{severity="critical", planned="false"})
            unless on (cluster) sundog_problem_age_seconds{severity="critical", planned="false"} > 120
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: Cluster {{ $labels.cluster }} has recurring critical problems
          description: Run 'sundog health' and 'sundog incident list' on a node.

      # Lost redundancy, and checks or daemons whose state is unknown.
      - alert: SundogProblem
        expr: max by (cluster, code, kind, subject, node) (sundog_problem{severity!="critical", planned="false"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }}: {{ $labels.code }} ({{ $labels.subject }})"
          description: Run 'sundog health' on a node for the details and the remedy.

      # Also during planned work: a failure of the source would lose this much.
      - alert: SundogReplicaFarBehind
        expr: >-
          min by (cluster, group, node) (sundog_replica_lag_seconds) > 3600 < +Inf
          unless min by (cluster, group, node) (sundog_replica_lag_seconds)
          <= max by (cluster, group, node) (sundog_replica_standby_max_loss_seconds)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }}: the replica of {{ $labels.group }} on {{ $labels.node }} is {{ $value | humanizeDuration }} behind"
          description: Run 'sundog replica list' on a node for the cause.

      - alert: SundogClusterStopped
        expr: max by (cluster) (sundog_cluster_health{state="stopped"}) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Cluster {{ $labels.cluster }} has been stopped for an hour
          description: To start its groups, run 'sundog cluster start'.

      - alert: SundogLongMaintenance
        expr: max by (cluster, code, kind, subject, node) (sundog_problem_age_seconds{planned="true"}) > 86400
        labels: {severity: info}
        annotations:
          summary: "Cluster {{ $labels.cluster }}: {{ $labels.code }} ({{ $labels.subject }}) has lasted for a day"
          description: If the planned work is over, 'sundog health' names the command that ends it.

      - alert: SundogAlertsWaiting
        expr: max by (cluster, alert) (sundog_alert_waiting - sundog_alert_held) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Cluster {{ $labels.cluster }} has undelivered alerts for channel {{ $labels.alert }}
          description: Run 'sundog alert list' for the cause.
