# Alert rules for Prometheus. Each Prometheus job must be one Holdfast cluster. `summary` says what is
# wrong, and `action` what to do first. docs/runbook.md has a section for each alert.
groups:
  - name: holdfast
    rules:
      # `up` of the members. A job counts if its name says so, or once one of its targets has answered as a member.
      - record: holdfast:up
        expr: up{job=~".*holdfast.*"} or (up and on (job) (holdfast_server_has_leader or holdfast:up))
      # Service discovery may drop the targets altogether. Such a job is remembered for a day.
      - alert: HoldfastAllMembersDown
        expr: count by (job) (last_over_time(holdfast:up[1d])) unless on (job) holdfast:up == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: No member of {{ $labels.job }} answers.
          action: holdfast status
      # A leader that cannot be scraped still leads, as long as another member hears it.
      - alert: HoldfastNoLeader
        expr: >
          max by (job) (holdfast_server_is_leader) == 0
          unless on (job) (holdfast_server_has_leader == 1
            unless on (job, instance) holdfast_health_ready{purpose="read"} == 0)
        for: 5s
        labels: {severity: critical}
        annotations:
          summary: Nobody leads {{ $labels.job }}; nothing can be written.
          action: holdfast status; holdfast why
      # After a change of leader, the old one's last sample counts until its next scrape.
      - alert: HoldfastSplitBrain
        expr: sum by (job) (holdfast_server_is_leader) > 1
        # The last sample of a deleted pod counts for over two scrape intervals, whose default is a minute.
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} leaders, and each takes writes that the others lack."
          action: holdfast status
      # A restore and a recovery raise the revision. Only a store that has begun anew lowers it.
      - alert: HoldfastRevisionWentBack
        expr: >
          max by (job) (holdfast_server_revision) < max by (job) (max_over_time(holdfast_server_revision[1d] offset 1m))
          and on (job) max by (job) (holdfast_server_is_leader) == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} serves an older revision than before: it may be an empty store."
          action: stop the writers; check that the volumes are mounted; holdfast status
      - alert: HoldfastMemberDown
        expr: holdfast:up == 0
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          action: holdfast status
      - alert: HoldfastMemberStalled
        expr: holdfast_server_stalled == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has work pending that does not complete: its disk hangs, or apply does."
          action: holdfast health; holdfast why
      - alert: HoldfastMemberNotReady
        expr: holdfast_health_ready{purpose="write"} == 0
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot take writes; its page /readyz says why."
          action: holdfast health
      # It lacks more entries than were committed in the last minute, whatever the load is.
      - alert: HoldfastMemberLags
        expr: >
          holdfast_peer_entries_behind
          > on (job, instance) group_left () (holdfast_raft_commit_index - holdfast_raft_commit_index offset 1m)
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} of {{ $labels.job }} lacks writes that are over a minute old."
          action: holdfast status
      - alert: HoldfastCondition
        expr: max by (job, condition, member, other) (holdfast_health_condition) == 1
        for: 5s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} is found {{ $labels.condition }}{{ if $labels.other }} ({{ $labels.other }}){{ end }}."
          action: holdfast matrix; holdfast why
      - alert: HoldfastDiskSlow
        expr: holdfast_health_slow_score >= 80
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "The disk, apply thread or CPU of {{ $labels.instance }} is slow, beside its peers."
          action: holdfast matrix
      - alert: HoldfastClockFarOff
        expr: holdfast_clock_offset_seconds > 0.05 or holdfast_clock_offset_seconds < -0.05
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value }} s from the others' time; from 0.5 s on it does not lead."
          action: set that clock (NTP); holdfast matrix
      - alert: HoldfastNoAgreedTime
        expr: max by (job) (holdfast_clock_agreed) == 0 and on (job) max by (job) (holdfast_server_is_leader) == 1
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "No majority of the clocks of {{ $labels.job }} agrees: new entries get the last timestamp plus one, and reads of a newer time fail."
          action: set the clocks (NTP); holdfast matrix
      - alert: HoldfastDiskFull
        expr: holdfast_disk_free_bytes < holdfast_disk_reserve_bytes
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left: only deletes are taken where it leads."
          action: free some space, or delete keys and compact
      - alert: HoldfastDiskFillsUp
        expr: predict_linear(holdfast_disk_free_bytes[1h], 4 * 3600) < holdfast_disk_reserve_bytes
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "At the pace of the last hour, the disk of {{ $labels.instance }} is full within four hours."
          action: free some space, or delete keys and compact
      - alert: HoldfastNearLimit
        expr: max by (job, limit) (holdfast_limit_used_ratio) >= 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} uses {{ $value | humanizePercentage }} of its limit of {{ $labels.limit }}."
          action: remove unused ones, before new ones are refused
      - alert: HoldfastQuarantined
        expr: holdfast_server_quarantined == 1
        for: 60s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} lost synced data, counts for nothing, and is not repaired."
          action: holdfast health; perhaps holdfast member replace
      - alert: HoldfastManyLeaderChanges
        expr: max by (job) (increase(holdfast_server_leader_changes_seen_total[10m])) > 5
        labels: {severity: warning}
        annotations:
          summary: Leadership of {{ $labels.job }} moves again and again.
          action: holdfast why
      - alert: HoldfastCertificateEndsSoon
        expr: holdfast_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }}, or its CA, expires within 14 days."
          action: holdfast health; renew the certificate, or rotate the CA
      - alert: HoldfastCertificateEndsNow
        expr: holdfast_certificate_expiry_timestamp_seconds - time() < 2 * 86400
        labels: {severity: critical}
        annotations:
          summary: "The certificate of {{ $labels.instance }}, or its CA, expires within two days or has expired."
          action: holdfast health; renew the certificate, or rotate the CA
      # Only codes for which the cluster is to blame.
      - alert: HoldfastCallsFail
        expr: >
          sum by (job) (rate(holdfast_door_answers_total{code=~"overloaded|timeout|timeout-before-send|unavailable|leadership-lost|internal"}[5m]))
          / sum by (job) (rate(holdfast_door_answers_total[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls to {{ $labels.job }} fail."
          action: holdfast trace; holdfast status
      - alert: HoldfastManyFailedLogins
        expr: sum by (job) (increase(holdfast_door_failed_logins_total[10m])) > 20
        labels: {severity: warning}
        annotations:
          summary: Logins to {{ $labels.job }} fail again and again.
          action: look for "log in as" in the log of the leader
      - alert: HoldfastNoBackup
        expr: >
          sum by (job) (increase(holdfast_snapshots_saved_total[25h])) == 0
          and on (job) holdfast_snapshots_saved_total offset 25h
        labels: {severity: warning}
        annotations:
          summary: No snapshot of {{ $labels.job }} was saved for more than a day.
          action: holdfast snapshot save FILE
      - alert: HoldfastScrubFails
        expr: increase(holdfast_scrubs_failed_total[2h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A scrub at {{ $labels.instance }} did not complete, so its state was not compared."
      - alert: HoldfastLogLinesDropped
        expr: increase(holdfast_log_lines_dropped_total[5m]) > 0
        labels: {severity: info}
        annotations:
          summary: "The log output of {{ $labels.instance }} cannot be written, or nobody reads it fast enough."
      - alert: HoldfastFaultInjected
        expr: max by (job, instance, fault) (holdfast_fault_active) == 1
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.fault }} is injected into {{ $labels.instance }}."
          action: holdfast fault; holdfast fault clear
