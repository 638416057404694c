# Alert rules for Pawl, from `pawl install --for prometheus`. Pawl's docs/monitoring.md explains them.
groups:
  - name: pawl
    rules:
      - alert: PawlNoLeader
        expr: count by (job) (up{job=~"pawl.*"}) unless on (job) pawl_leader == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} has no leader, or Prometheus can't scrape it."
          description: Without a leader, no job starts. Run `pawl cluster status` and start the missing nodes.
      - alert: PawlNodeDown
        expr: up{job=~"pawl.*"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Prometheus can't scrape {{ $labels.instance }} of {{ $labels.job }}.
          description: "Start the node. If it is running, read the error on the Targets page of Prometheus: its token may have expired."
      - alert: PawlMemberOutOfSync
        expr: max by (job, member) (pawl_member_up) == 0 and on (job) sum by (job) (1 - pawl_member_up) > sum by (job) (1 - up{job=~"pawl.*"})
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The leader of {{ $labels.job }} can't reach {{ $labels.member }}, or that member is far behind.
          description: Run `pawl cluster status`, then check the member's log and its peer port.
      - alert: PawlNotScraped
        expr: absent(up{job=~"pawl.*"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Prometheus has no Pawl targets, so the other Pawl rules see nothing.
          description: Add the scrape job from `pawl install --for prometheus`. Its name must start with pawl.
      - alert: PawlPaused
        expr: max by (job) (pawl_paused and on (job, instance) pawl_leader == 1) == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }} is paused, so no job starts."
          description: "`pawl cluster status` shows who paused it and why. `pawl cluster resume` resumes it."
      - alert: PawlLateStarts
        expr: histogram_quantile(0.95, sum by (job, le) (rate(pawl_start_lateness_seconds_bucket[5m]))) > 10
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: More than 5% of the runs in {{ $labels.job }} start over 10 seconds late.
          description: "`pawl queue ls` shows what they wait for. Add slots or workers, or raise the limit that holds them back."
      - alert: PawlRunsWaiting
        expr: max by (job, for) (pawl_waiting{for=~"slot|placement|handed_back|pod|target"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Runs in {{ $labels.job }} are due, but no node takes them (waiting for: {{ $labels.for }})."
          description: "`pawl queue ls` shows where they wait, and `pawl job why` shows why. Start a node or worker for them, or their target."
      - alert: PawlRunsMissed
        expr: quantile by (job) (0.5, increase(pawl_executions_total{status="missed"}[15m])) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }} missed runs in the last 15 minutes."
          description: "`pawl execution ls --status missed` lists them. `pawl job trigger` runs a job now."
      - alert: PawlJobsFailing
        expr: max by (job) (pawl_dead_letters and on (job, instance) pawl_leader == 1) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Jobs in {{ $labels.job }} whose last run failed: {{ $value }}."
          description: "`pawl dead-letter ls` lists them. Fix the cause, then redrive them or set them aside."
      - alert: PawlHighFailureRate
        expr: quantile by (job) (0.5, sum by (job, instance) (rate(pawl_executions_total{status=~"failed"}[5m]))) / quantile by (job) (0.5, sum by (job, instance) (rate(pawl_executions_total{status=~"completed|failed"}[5m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of the runs in {{ $labels.job }} fail."
          description: "`pawl execution ls --status failed` shows the errors. Look for a dependency that the jobs share."
      - alert: PawlAlertUndelivered
        expr: max by (job) (pawl_alerts_failing and on (job, instance) pawl_leader == 1) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Alerts that {{ $labels.job }} can't deliver: {{ $value }}."
          description: "`pawl alert ls` shows the error. Fix the receiver, or correct its address with `pawl job update`."
      - alert: PawlDiskLow
        expr: (pawl_disk_free_bytes < 2^30 or pawl_disk_free_inodes < 10000) unless pawl_disk_full == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has less than 1 GiB or 10,000 inodes free."
          description: Check `df -h` and `df -i` for its data directory. Free some space, or enlarge the disk.
      - alert: PawlDiskFull
        expr: pawl_disk_full == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} refuses new jobs because its disk is nearly full."
          description: Free some space now, but don't delete files in the data directory. The node recovers automatically.
      - alert: PawlCertificateExpiring
        expr: pawl_certificate_expiry_seconds < 30 * 86400 and pawl_certificate_expiry_seconds >= 7 * 86400
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A certificate on {{ $labels.instance }} of {{ $labels.job }} expires in {{ $value | humanizeDuration }}.
          description: "Run `pawl cluster status`: it shows how to renew the certificates."
      - alert: PawlCertificateAboutToExpire
        expr: pawl_certificate_expiry_seconds < 7 * 86400
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: A certificate on {{ $labels.instance }} of {{ $labels.job }} expires in {{ $value | humanizeDuration }}.
          description: "Run `pawl cluster status`: it shows how to renew the certificates."
      - alert: PawlHealthWarning
        expr: max by (job, code) (pawl_health_problem{code!~"no_majority|member_unreachable|member_behind|paused|no_node|alert_undelivered|disk_low|disk_full|certificate_expires"}) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }} has a problem: {{ $labels.code }}."
          description: "Run `pawl cluster status`: it shows the reason and the command that helps."
      - alert: PawlHealthCritical
        expr: max by (job, code) (pawl_health_problem{code!~"no_majority|member_unreachable|member_behind|paused|no_node|alert_undelivered|disk_low|disk_full|certificate_expires"}) == 2
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} has a critical problem: {{ $labels.code }}."
          description: "Run `pawl cluster status`: it shows the reason and the command that helps."
