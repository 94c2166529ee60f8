/** An alert that Prometheus fires if a condition holds for a given duration. */
export interface AlertRule {
  readonly name: string;
  readonly when: string;
  readonly for: string;
  /** Whether the alert needs immediate attention (severity `critical`). */
  readonly isUrgent: boolean;
  readonly summary: string;
  /** Command that an operator can run to get more details about the alert. */
  readonly next: string;
}

/** Alerting rules for nodes and gateways, with thresholds that healthy clusters do not reach. */
export const ALERT_RULES: readonly AlertRule[] = [
  {
    name: 'KvorumNoLeader',
    when: 'max by (job) (kvorum_has_leader) == 0',
    for: '30s',
    isUrgent: true,
    summary: 'The cluster has no leader, so writes are unavailable.',
    next: 'npx kvorum why no-leader',
  },
  {
    name: 'KvorumNodeDown',
    // A dead node's metrics disappear, so the query also matches this alert's own earlier firing to keep it active.
    when: 'up == 0 and on (instance, job) (count_over_time(kvorum_node_info[1h]) or last_over_time(ALERTS{alertname="KvorumNodeDown"}[1h]))',
    for: '1m',
    isUrgent: false,
    summary: 'Node {{ $labels.instance }} is not responding.',
    next: 'npx kvorum status',
  },
  {
    name: 'KvorumMajorityAtRisk',
    when: '1 + sum by (job) (kvorum_follower_active) <= floor((count by (job) (kvorum_follower_active) + 1) / 2) + 1 and min by (job) (kvorum_follower_active) == 0',
    for: '1m',
    isUrgent: true,
    summary: 'If one more node fails, the cluster loses quorum.',
    next: 'npx kvorum status',
  },
  {
    name: 'KvorumFollowerBehind',
    when: 'kvorum_follower_lag_entries > 100000',
    for: '5m',
    isUrgent: false,
    summary: 'Node {{ $labels.follower }} is lagging behind the leader.',
    next: 'npx kvorum why slow',
  },
  {
    name: 'KvorumSlowDisk',
    when: 'histogram_quantile(0.99, sum by (instance, le) (rate(kvorum_stage_duration_seconds_bucket{stage="fdatasync"}[5m]))) > 0.5',
    for: '5m',
    isUrgent: false,
    summary: 'The disk of {{ $labels.instance }} takes more than half a second to sync the log.',
    next: 'npx kvorum why slow',
  },
  {
    name: 'KvorumStoreNearlyFull',
    when: 'kvorum_state_used_ratio > 0.9',
    for: '1m',
    isUrgent: true,
    summary:
      'Records use {{ $value | humanizePercentage }} of the storage quota; a full store rejects new records.',
    next: 'npx kvorum status',
  },
  {
    name: 'KvorumDiskNearlyFull',
    // Uses the last known value, because a node's disk is still full after the node has died.
    when: 'last_over_time(kvorum_disk_free_bytes[1d]) < 2e9 and on (instance, job) up',
    for: '1m',
    isUrgent: true,
    summary: 'The disk of {{ $labels.instance }} has {{ $value | humanize1024 }}B left.',
    next: 'npx kvorum status',
  },
  {
    name: 'KvorumAlarm',
    when: 'kvorum_alarms > 0',
    for: '1m',
    isUrgent: false,
    summary: 'Node {{ $labels.instance }} reports {{ $labels.code }}.',
    next: 'npx kvorum status',
  },
  {
    name: 'KvorumBackupTooOld',
    when: 'min by (job) (kvorum_backup_age_seconds) > 2 * 86400',
    for: '10m',
    isUrgent: false,
    summary: 'The last good backup is {{ $value | humanizeDuration }} old.',
    next: 'npx kvorum backup list',
  },
  {
    name: 'KvorumBackupGap',
    when: 'max by (job) (kvorum_backup_log_gaps - min_over_time(kvorum_backup_log_gaps[1h])) > 0',
    for: '1m',
    isUrgent: false,
    summary: 'Continuous backup had a gap, so some moments of the last hour cannot be restored.',
    next: 'npx kvorum backup list',
  },
  {
    name: 'KvorumJobsFailed',
    when: 'max by (job) (kvorum_queue_messages_failed) > 0',
    for: '5m',
    isUrgent: false,
    summary: '{{ $value }} jobs or messages failed, and will not be retried.',
    next: 'npx kvorum queue list',
  },
  {
    name: 'KvorumGatewayWithoutInstances',
    when: 'sum by (service) (kvorum_gateway_instances) == 0',
    for: '1m',
    isUrgent: true,
    summary: 'Service {{ $labels.service }} has no healthy instance.',
    next: 'npx kvorum why not-in-rotation {{ $labels.service }}',
  },
  {
    name: 'KvorumGatewayRefusesSettings',
    when: 'kvorum_gateway_config_refused > 0',
    for: '5m',
    isUrgent: false,
    summary:
      'Gateway {{ $labels.instance }} rejected the stored configuration, and keeps using the last valid one.',
    next: 'npx kvorum gateway show',
  },
  {
    name: 'KvorumCertificateEnds',
    // Only in the last quarter of a lifetime.
    when:
      'kvorum_gateway_certificate_end_seconds - time() < 7 * 86400 unless ' +
      '4 * (kvorum_gateway_certificate_end_seconds - time()) > ' +
      'kvorum_gateway_certificate_end_seconds - kvorum_gateway_certificate_start_seconds',
    for: '5m',
    isUrgent: false,
    summary: 'A certificate of gateway {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.',
    next: 'npx kvorum cert --help',
  },
];

/** Returns the content of a Prometheus rule file. Prometheus reads YAML, of which JSON is a subset. */
export function rulesFile(): object {
  const rules = ALERT_RULES.map(({ name, when, for: lasting, isUrgent, summary, next }) => ({
    alert: name,
    expr: when,
    for: lasting,
    labels: { severity: isUrgent ? 'critical' : 'warning' },
    annotations: { summary, next },
  }));
  return { groups: [{ name: 'kvorum', rules }] };
}
