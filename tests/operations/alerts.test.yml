# For `promtool test rules`. Each case names all alerts that fire at a time; a time without samples has none.
rule_files: [../../packaging/prometheus/holdfast.rules.yml]
evaluation_interval: 30s
tests:
  - name: All members are gone
    interval: 5s
    input_series:
      - {series: 'up{job="holdfast",instance="a"}', values: '1 1 0x60'}
      - {series: 'up{job="holdfast",instance="b"}', values: '1 1 0x60'}
      - {series: 'holdfast_server_is_leader{job="holdfast",instance="a"}', values: '1 1 stale'}
    promql_expr_test:
      - {expr: &firing 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 5s}
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="HoldfastAllMembersDown"}', value: 1}
          - {labels: '{alertname="HoldfastMemberDown"}', value: 1}
  - name: So they are in a job of another name, for longer than Prometheus looks back
    interval: 1m
    input_series:
      - {series: 'up{job="kv",instance="a"}', values: '1 1 0x30'}
      - {series: 'holdfast_server_has_leader{job="kv",instance="a"}', values: '1 1 stale'}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="HoldfastAllMembersDown"}', value: 1}
          - {labels: '{alertname="HoldfastMemberDown"}', value: 1}
  - name: Service discovery has dropped all targets
    interval: 5s
    input_series:
      - {series: 'up{job="holdfast",instance="a"}', values: '1 1 stale'}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="HoldfastAllMembersDown"}', value: 1}
  - name: The job of another program is down
    interval: 5s
    input_series:
      - {series: 'up{job="holdfast",instance="a"}', values: '1x60'}
      - {series: 'up{job="web",instance="a"}', values: '0x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m}
  - name: Two members lead, first between two scrapes, and then for good
    interval: 30s
    input_series:
      - {series: 'holdfast_server_is_leader{job="holdfast",instance="a"}', values: '1 1 1 0 1x10'}
      - {series: 'holdfast_server_is_leader{job="holdfast",instance="b"}', values: '0 1x13'}
      - {series: 'holdfast_server_is_leader{job="other",instance="c"}', values: '1x14'}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m}
      - {expr: *firing, eval_time: 90s}
      - {expr: *firing, eval_time: 270s}
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="HoldfastSplitBrain"}', value: 1}
  - name: Only the leader cannot be scraped
    interval: 5s
    input_series:
      - {series: 'up{job="holdfast",instance="a"}', values: '0x60'}
      - {series: 'up{job="holdfast",instance="b"}', values: '1x60'}
      - {series: 'holdfast_server_is_leader{job="holdfast",instance="b"}', values: '0x60'}
      - {series: 'holdfast_server_has_leader{job="holdfast",instance="b"}', values: '1x60'}
      - {series: 'holdfast_health_ready{job="holdfast",instance="b",purpose="read"}', values: '1x60'}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="HoldfastMemberDown"}', value: 1}
  - name: Nobody knows a leader
    interval: 5s
    input_series:
      - {series: 'holdfast_server_is_leader{job="holdfast",instance="a"}', values: '1 1 0x60'}
      - {series: 'holdfast_server_has_leader{job="holdfast",instance="a"}', values: '1 1 0x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5s}
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="HoldfastNoLeader"}', value: 1}
  - name: A member names a leader that it no longer hears
    interval: 5s
    input_series:
      - {series: 'holdfast_server_is_leader{job="holdfast",instance="a"}', values: '0x60'}
      - {series: 'holdfast_server_has_leader{job="holdfast",instance="a"}', values: '1x60'}
      - {series: 'holdfast_health_ready{job="holdfast",instance="a",purpose="read"}', values: '0x60'}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="HoldfastNoLeader"}', value: 1}
  - name: A disk hangs
    interval: 5s
    input_series:
      - {series: 'holdfast_server_stalled{job="holdfast",instance="a"}', values: '0x5 1x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 25s}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="HoldfastMemberStalled"}', value: 1}
  - name: A member takes no writes
    interval: 5s
    input_series:
      - {series: 'holdfast_health_ready{job="holdfast",instance="a",purpose="write"}', values: '1x5 0x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 25s}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="HoldfastMemberNotReady"}', value: 1}
  - name: A condition stands
    interval: 5s
    input_series:
      - {series: 'holdfast_health_condition{job="holdfast",instance="a",condition="time-ahead",member="n1"}', values: '_x6 1x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 25s}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="HoldfastCondition"}', value: 1}
  - name: A disk is slow
    interval: 5s
    input_series:
      - {series: 'holdfast_health_slow_score{job="holdfast",instance="a"}', values: '79x5 80x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 25s}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="HoldfastDiskSlow"}', value: 1}
  - name: A clock is ahead
    interval: 5s
    input_series:
      - {series: 'holdfast_clock_offset_seconds{job="holdfast",instance="a"}', values: '0.04x5 0.06x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 25s}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="HoldfastClockFarOff"}', value: 1}
  - name: A clock is behind
    interval: 5s
    input_series:
      - {series: 'holdfast_clock_offset_seconds{job="holdfast",instance="a"}', values: '-0.04x5 -0.06x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 25s}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="HoldfastClockFarOff"}', value: 1}
  - name: No clocks agree
    interval: 5s
    input_series:
      - {series: 'holdfast_clock_agreed{job="holdfast",instance="a"}', values: '1x5 0x60'}
      - {series: 'holdfast_server_is_leader{job="holdfast",instance="a"}', values: '1x30 0x35'}
    promql_expr_test:
      - {expr: *firing, eval_time: 25s}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="HoldfastNoAgreedTime"}', value: 1}
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="HoldfastNoLeader"}', value: 1}
  - name: A restore raises the revision, and then an empty store is founded
    interval: 1m
    input_series:
      - {series: 'holdfast_server_revision{job="holdfast",instance="a"}', values: '300+1x4 32000000000000+1x4 1+1x9'}
      - {series: 'holdfast_server_is_leader{job="holdfast",instance="a"}', values: '1x19'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m}
      - expr: *firing
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="HoldfastRevisionWentBack"}', value: 1}
  - name: A standby is a second behind a heavy load, and then stands still
    interval: 30s
    input_series:
      - {series: 'holdfast_raft_commit_index{job="holdfast",instance="a"}', values: '0+300000x20'}
      - {series: 'holdfast_peer_entries_behind{job="holdfast",instance="a",peer="s"}', values: '10000x10 300000+300000x9'}
    promql_expr_test:
      - {expr: *firing, eval_time: 6m}
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="HoldfastMemberLags"}', value: 1}
  - name: A disk is full
    interval: 5s
    input_series:
      - {series: 'holdfast_disk_free_bytes{job="holdfast",instance="a"}', values: '100x5 99x60'}
      - {series: 'holdfast_disk_reserve_bytes{job="holdfast",instance="a"}', values: '100x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 25s}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="HoldfastDiskFull"}', value: 1}
  - name: A disk fills up
    interval: 1m
    input_series:
      - {series: 'holdfast_disk_free_bytes{job="holdfast",instance="a"}', values: '3000x60 3000-10x120'}
      - {series: 'holdfast_disk_reserve_bytes{job="holdfast",instance="a"}', values: '100x180'}
    promql_expr_test:
      - {expr: *firing, eval_time: 60m}
      - expr: *firing
        eval_time: 170m
        exp_samples:
          - {labels: '{alertname="HoldfastDiskFillsUp"}', value: 1}
  - name: A quarantine does not end
    interval: 5s
    input_series:
      - {series: 'holdfast_server_quarantined{job="holdfast",instance="a"}', values: '0x5 1x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 25s}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="HoldfastQuarantined"}', value: 1}
  - name: Leadership moves
    interval: 1m
    input_series:
      - {series: 'holdfast_server_leader_changes_seen_total{job="holdfast",instance="a"}', values: '0 1x10 2+1x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m}
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="HoldfastManyLeaderChanges"}', value: 1}
  - name: A certificate ends, 14 days and 2 minutes after the start
    interval: 1m
    input_series:
      - {series: 'holdfast_certificate_expiry_timestamp_seconds{job="holdfast",instance="a"}', values: '1209720x5'}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m}
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="HoldfastCertificateEndsSoon"}', value: 1}
  - name: A certificate ends, 2 days and 2 minutes after the start
    interval: 1m
    input_series:
      - {series: 'holdfast_certificate_expiry_timestamp_seconds{job="holdfast",instance="a"}', values: '172920x5'}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="HoldfastCertificateEndsSoon"}', value: 1}
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="HoldfastCertificateEndsSoon"}', value: 1}
          - {labels: '{alertname="HoldfastCertificateEndsNow"}', value: 1}
  - name: Calls fail, at first only by the fault of their clients
    interval: 1m
    input_series:
      - {series: 'holdfast_door_answers_total{job="holdfast",instance="a",kind="write",code="permission-denied"}', values: '0+100x30'}
      - {series: 'holdfast_door_answers_total{job="holdfast",instance="a",kind="write",code="timeout"}', values: '0x15 0+10x15'}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="HoldfastCallsFail"}', value: 1}
  - name: Leases run out
    interval: 1m
    input_series:
      - {series: 'holdfast_limit_used_ratio{job="holdfast",instance="a",limit="leases"}', values: '0.79x5 0.8x5'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m}
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="HoldfastNearLimit"}', value: 1}
  - name: Logins fail
    interval: 1m
    input_series:
      - {series: 'holdfast_door_failed_logins_total{job="holdfast",instance="a"}', values: '0+1x10 10+10x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m}
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="HoldfastManyFailedLogins"}', value: 1}
  - name: One member saves a backup after 2 hours, and none after it
    interval: 5m
    input_series:
      - {series: 'holdfast_snapshots_saved_total{job="holdfast",instance="a"}', values: '0x23 1x340'}
      - {series: 'holdfast_snapshots_saved_total{job="holdfast",instance="b"}', values: '0x364'}
    promql_expr_test:
      - {expr: *firing, eval_time: 1h}
      - {expr: *firing, eval_time: 26h}
      - expr: *firing
        eval_time: 28h
        exp_samples:
          - {labels: '{alertname="HoldfastNoBackup"}', value: 1}
  - name: Log lines are dropped
    interval: 1m
    input_series:
      - {series: 'holdfast_log_lines_dropped_total{job="holdfast",instance="a"}', values: '0x5 3x5'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m}
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="HoldfastLogLinesDropped"}', value: 1}
  - name: A scrub does not complete
    interval: 1m
    input_series:
      - {series: 'holdfast_scrubs_failed_total{job="holdfast",instance="a"}', values: '0x5 1x5'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m}
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="HoldfastScrubFails"}', value: 1}
  - name: A fault is injected
    interval: 5s
    input_series:
      - {series: 'holdfast_fault_active{job="holdfast",instance="a",fault="fill-disk"}', values: '0x5 1x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 25s}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="HoldfastFaultInjected"}', value: 1}
