// Owns: the PromQL that the alert rules and the Grafana dashboard share. One Prometheus job is one cluster.
// Every node reports the replicated state, so a sum over nodes would count it once per node.

/** The Prometheus jobs that scrape Pawl. Only `up` needs it: no other exporter has Pawl's metric names. */
export const PAWL_JOBS = 'job=~"pawl.*"';

/** A replicated gauge, as the leader reports it. A node that is cut off keeps reporting old values. */
export function fromLeader(series: string, by = "job"): string {
  return `max by (${by}) (${series} and on (job, instance) pawl_leader == 1)`;
}

/** A rate or increase of a replicated counter. The median ignores a node that stands still, and one that replays its log. */
export function acrossReplicas(change: string, by = "job"): string {
  return `quantile by (${by}) (0.5, ${change})`;
}

export function percentile(share: number, buckets: string, window: string, by = "job"): string {
  return `histogram_quantile(${share}, sum by (${by}, le) (rate(${buckets}[${window}])))`;
}
