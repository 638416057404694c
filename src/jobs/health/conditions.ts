// Decides whether the cluster is healthy. The API, `pawl cluster status`, the `cluster` alert, the metrics and the dashboard all show the
// result of judgeHealth(). To add a condition, add a row here and one in docs/monitoring.md.

import { DAY_MS, roughDuration } from "../../base/duration.ts";
import { shortageOf } from "../../base/freespace.ts";
import { formatInstant } from "../../base/time.ts";
import { formatCount, joinWithAnd, pawlCommand, shellQuote } from "../../base/values.ts";
import { resetCommand } from "../../definition/managers.ts";
import { limits } from "../../limits.ts";
import { healthLimits } from "../../limits/health.ts";
import { commands } from "./advice.ts";
import type { Finding, HealthFacts, MemberFacts, Severity, TokenFacts } from "./facts.ts";
import { failingNodes, slowNodes } from "./unfit-nodes.ts";
import { differentVersions, versionHolds } from "./upgrades.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { spaceLimits } from "../../limits/space.ts";

/** A match can override its condition's class and command. */
type Match = Omit<Finding, "code" | "class" | "command"> & Partial<Pick<Finding, "class" | "command">>;
type Condition = Pick<Finding, "class" | "command"> & { readonly find: (facts: HealthFacts) => readonly Match[] };

/** These settings depend on where a machine is, so members may well differ on purpose. */
const SITE_SETTING = /^(?:http|backup|email)\.|\.(?:trusted_proxies|dashboard_url|timezone)$/;
const EXPIRY_WARNING_MS = limits.certificateWarningDays * DAY_MS;

export const conditions = {
  no_majority: { class: "critical", command: commands.start, find: ({ hasMajority }) => when(!hasMajority, "no majority") },
  disk_stalled: {
    class: "critical",
    command: commands.readLog,
    find: ({ stalledMember: id }) => when(id !== undefined, `${id} is waiting for its disk, so no job can change or start`),
  },
  member_unreachable: {
    class: "warning",
    command: commands.readLog,
    find: eachMember(({ id, state }) => when(state === "unreachable", `${id} is unreachable`)),
  },
  member_behind: { class: "warning", command: commands.readLog, find: eachMember(memberBehind) },
  link_missing: { class: "warning", command: commands.readLog, find: ({ members }) => missingLinks(members) },
  bodies_lost: {
    class: "critical",
    command: "pawl cluster bodies",
    find: ({ lostBodies }) => when(lostBodies !== undefined, `no member has the payloads and results of ${lostBodies}`),
  },
  bodies_scarce: {
    class: "warning",
    command: "pawl cluster bodies",
    find: ({ scarceBodies }) => when(scarceBodies !== undefined, `too few members have the payloads and results of ${scarceBodies}`),
  },
  history_lost: {
    class: "critical",
    command: "pawl cluster bodies",
    find: ({ lostHistory }) => when(lostHistory !== undefined, `no member has ${lostHistory}`),
  },
  files_damaged: {
    class: "warning",
    command: commands.readLog,
    find: (facts) => eachMember(({ id }) => when(facts.repairing?.includes(id) === true, `${id} has a damaged file to repair`))(facts),
  },
  disk_full: { class: "critical", command: commands.showDisk, find: eachMember(diskFull) },
  disk_low: { class: "warning", command: commands.showDisk, find: eachMember(diskLow) },
  disk_filling: { class: "warning", command: "df -h", find: eachMember(diskFilling) },
  clock_unconfirmed: {
    class: "critical",
    command: "pawl cluster confirm-clock",
    find: ({ time }) => when(hasJumped(time), `the clock has jumped ${skewText(-(time?.aheadMs ?? 0))}, and needs your confirmation`),
  },
  clocks_disagree: {
    class: "critical",
    command: commands.showClock,
    find: ({ time }) => when(time?.isTrusted === false && !hasJumped(time), "the members' clocks disagree, so nothing starts or changes"),
  },
  time_ahead: { class: "critical", command: "pawl cluster lower-clock", find: timeAhead },
  clock_wrong: { class: "warning", command: commands.showClock, find: wrongClocks },
  limit_reached: { class: "critical", command: "pawl cluster status", find: reachedLimits },
  limit_near: { class: "warning", command: "pawl cluster status", find: nearLimits },
  quota_reached: { class: "warning", command: "pawl namespace ls", find: fullQuotas },
  secrets_unreadable: { class: "critical", command: "pawl secret ls", find: unreadableSecrets },
  certificate_expires: { class: "warning", command: commands.renew, find: eachMember(expiringCertificate) },
  token_expires: { class: "warning", command: "pawl token ls", find: (facts) => expiringTokens(facts, true) },
  alert_undelivered: { class: "warning", command: "pawl alert ls", find: undeliveredAlerts },
  type_withdrawn: {
    class: "warning",
    command: "pawl node ls",
    find: ({ withdrawn }) =>
      withdrawn.map(({ id, types }) => ({ nodeId: id, text: `${id} isn't taking ${types.join(", ")} jobs (its log says why)` })),
  },
  no_node: { class: "warning", command: "pawl node ls", find: runsWithoutNode },
  runs_stuck: { class: "warning", command: "pawl queue ls", find: stuckRuns },
  job_failing: { class: "warning", command: "pawl job ls", find: failingJobs },
  job_on_hold: { class: "warning", command: "pawl job ls", find: longHolds },
  calendar_ends: { class: "warning", command: "pawl calendar ls", find: endingCalendars },
  call_denied: {
    class: "warning",
    command: "pawl token ls",
    find: ({ deniedCalls = [] }) =>
      deniedCalls.map(({ namespace, text }) => ({ subject: text, namespace, text: `a workflow's call waits: ${text}` })),
  },
  pool_gone: {
    class: "warning",
    command: "pawl node ls",
    find: ({ emptyPools = [] }) => emptyPools.map((pool) => ({ subject: pool, text: `the pool ${pool} has pods, but no worker` })),
  },
  backup_failing: { class: "warning", command: "pawl backup schedule", find: ({ backup }) => (backup?.problem ? [backup.problem] : []) },
  erasure_overdue: { class: "warning", command: "pawl job erasures", find: (facts) => lateErasure(facts, true) },
  versions_differ: { class: "warning", command: commands.deploy, find: differentVersions },
  settings_differ: { class: "warning", command: commands.deploy, find: differentSettings },
  queue_paused: { class: "warning", command: "pawl queue ls", find: pausedQueues },
  paused: { class: "warning", command: "pawl cluster resume", find: ({ isPaused }) => when(isPaused, "the cluster is paused") },

  node_slow: { class: "note", command: "pawl node ls", find: slowNodes },
  node_failing: { class: "note", command: "pawl execution ls --status retrying", find: failingNodes },
  no_backups: {
    class: "note",
    command: "pawl backup schedule --help",
    find: ({ backup }) => when(backup?.state === "off", "no backups are scheduled"),
  },
  no_cluster_alert: {
    class: "note",
    command: "pawl alert add --on cluster --email ADDRESS",
    find: ({ hasClusterAlert }) => when(hasClusterAlert === false, "no alert reports cluster problems"),
  },
  rates_differ: {
    class: "note",
    command: "pawl job ls",
    find: ({ mixedRates = [] }) =>
      mixedRates.map(({ namespace, jobType, rate }) => ({
        subject: namespace,
        namespace,
        text: `${jobType} jobs with the rate ${rate} share a concurrency key with jobs that have another rate, so the rates add up`,
        command: `pawl job ls --type ${shellQuote(jobType)}`,
      })),
  },
  slots_full: { class: "note", command: "pawl queue ls", find: fullSlots },
  erasure_waiting: { class: "note", command: "pawl job erasures", find: (facts) => lateErasure(facts, false) },
  retention_behind: {
    class: "note",
    command: "pawl cluster expire --dry-run",
    find: ({ overdueDays = 0 }) =>
      when(overdueDays > spaceLimits.usualLagDays, `finished jobs have been kept ${overdueDays} days beyond history.retention_days`),
  },
  version_held: { class: "note", command: "pawl node settings --help", find: versionHolds },
  voter_count: { class: "note", command: "pawl cluster add --help", find: voterCount },
  member_drained: {
    class: "note",
    command: "pawl node ls",
    find: eachMember(({ id, isDrained }) =>
      isDrained === true ? [{ text: `${id} is drained`, command: pawlCommand`node resume ${id}` }] : [],
    ),
  },
  token_lapses: { class: "note", command: "pawl token ls", find: (facts) => expiringTokens(facts, false) },
  schedules_outdated: { class: "note", command: "pawl schedule reset --help", find: outdatedSchedules },
  audit_full: {
    class: "note",
    command: "pawl audit ls --help",
    find: ({ fullBooks = [] }) =>
      fullBooks.map((subject) => ({ subject, text: `the audit book ${subject} is over 90% full; export records before they are dropped` })),
  },
} as const satisfies Readonly<Record<string, Condition>>;

export type HealthCode = keyof typeof conditions;

const codes = Object.keys(conditions) as HealthCode[];
export const problemCodes: readonly HealthCode[] = codes.filter((code) => conditions[code].class !== "note");

/** These numbers are also the exit codes of `--check` and the values of the metrics. */
export const levels = { note: 0, warning: 1, critical: 2 } as const;

/** Returns all problems and notes, worst first. */
export function judgeHealth(facts: HealthFacts): Finding<HealthCode>[] {
  const worstFirst = (a: Finding, b: Finding): number => levels[b.class] - levels[a.class];
  const findings = codes.flatMap((code) => {
    const { find, ...defaults }: Condition = conditions[code];
    const found = find(facts).map((match) => ({ code, ...defaults, ...match }));
    return found.sort(worstFirst).slice(0, healthLimits.findingsMax);
  });
  return findings.sort(worstFirst);
}

function when(isTrue: boolean, text: string): Match[] {
  return isTrue ? [{ text }] : [];
}

function eachMember(find: (member: MemberFacts, facts: HealthFacts) => readonly Match[]): Condition["find"] {
  return (facts) => facts.members.flatMap((member) => find(member, facts).map((match) => ({ nodeId: member.id, ...match })));
}

function counted(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? "" : "s"}`;
}

function memberBehind({ id, state }: MemberFacts): Match[] {
  if (state === "regressed") return [{ text: `${id} has lost data and needs a resync`, command: `${commands.resync} ${id}` }];
  return when(state === "catching_up" || state === "snapshot", `${id} is catching up`);
}

function diskFull({ id, isDiskFull, disk }: MemberFacts, { members }: HealthFacts): Match[] {
  if (isDiskFull !== true) return [];
  const voters = members.filter(({ role }) => role !== "learner");
  const full = voters.filter((voter) => voter.isDiskFull === true);
  const who = 2 * full.length >= voters.length || full.some(({ role }) => role === "leader") ? "the cluster" : id;
  const left = disk && shortageOf(disk, healthLimits.diskLow);
  return [{ text: `the disk of ${id} is nearly full${left ? ` (${left})` : ""}, so ${who} refuses new jobs, updates and triggers` }];
}

function diskFilling({ id, isDiskFull, disk }: MemberFacts): Match[] {
  if (disk?.forecast?.isSoon !== true || isDiskFull === true) return [];
  return [{ text: `at its recent growth, the disk of ${id} will be full in about ${daysText(disk.forecast.daysLeft)}` }];
}

function daysText(days: number): string {
  return days >= 1.5 ? `${Math.round(days)} days` : days * 24 >= 1.5 ? `${Math.round(days * 24)} hours` : "an hour, or less";
}

function diskLow({ id, isDiskFull, disk }: MemberFacts): Match[] {
  // A disk that would be low even when empty is low once it is a third full.
  const [sizeBytes, { minBytes }] = [disk?.sizeBytes || Infinity, healthLimits.diskLow];
  const share = sizeBytes <= minBytes ? ((2 / 3) * sizeBytes) / minBytes : 1;
  const left = disk && shortageOf(disk, healthLimits.diskLow, share);
  return when(left !== undefined && isDiskFull !== true, `${id} is low on disk space (${left})`);
}

function lateErasure({ erasure, nowMs }: HealthFacts, isOverdue: boolean): Match[] {
  if (erasure === undefined) return [];
  const lateMs = nowMs - erasure.atMs - erasureLimits.promisedMs;
  const why = erasure.waits.length === 0 ? "" : `, because ${joinWithAnd(erasure.waits)}`;
  if (isOverdue) return when(lateMs > 0, `erased data is still on disk after more than a day${why}`);
  return when(lateMs <= 0 && why !== "", `erased data can't be wiped yet${why}`);
}

function hasJumped(time: HealthFacts["time"]): boolean {
  return time !== undefined && time.isAgreed && -time.aheadMs > limits.clockMaxGapMs;
}

function skewText(aheadMs: number): string {
  const sizeMs = Math.abs(aheadMs);
  // Round, or a clock that is an hour ahead shows as "59 min 59 s" because its beat took a moment to arrive.
  return `${roughDuration(sizeMs < 10_000 ? sizeMs : 1_000 * Math.round(sizeMs / 1_000))} ${aheadMs > 0 ? "ahead" : "behind"}`;
}

/** A single voter keeps scheduling by its own count. Several voters wait until their clocks catch up. */
function timeAhead({ time, members, nowMs }: HealthFacts): Match[] {
  if (time === undefined || !time.isAgreed || time.aheadMs <= limits.clockBehindToldMs) return [];
  const text = `the cluster's time is ${skewText(time.aheadMs)} of the system clock`;
  const isAlone = members.filter(({ role }) => role !== "learner").length === 1;
  if (isAlone) return [{ text, class: "warning", command: commands.showClock }];
  // A clock that shows a time before this program existed is the one that is wrong.
  if (nowMs < limits.clockRealMs) return [{ text: `${text}, so no runs fall due; set the members' clocks`, command: commands.showClock }];
  return [{ text: `${text}, so no runs fall due; check the members' clocks before you lower it` }];
}

/** Compares with the median, since the leader's clock may be the wrong one. Of two middle clocks, the one nearer the leader's counts. */
function wrongClocks({ members }: HealthFacts): Match[] {
  const skews = members.flatMap(({ clockSkewMs }) => clockSkewMs ?? []).sort((a, b) => a - b);
  const [low = 0, high = 0] = [skews[(skews.length - 1) >> 1], skews[skews.length >> 1]];
  const medianMs = Math.abs(low) < Math.abs(high) ? low : high;
  return members.flatMap(({ id, clockSkewMs = medianMs }) => {
    const offMs = clockSkewMs - medianMs;
    return Math.abs(offMs) < limits.clockSkewAlarmMs ? [] : [{ nodeId: id, text: `the clock of ${id} is ${skewText(offMs)}` }];
  });
}

function reachedLimits({ limits: uses = [] }: HealthFacts): Match[] {
  return uses
    .filter(({ used, max }) => used >= max)
    .map(({ what, max, command, isVital, effect = "it takes no more" }) => ({
      class: isVital ? "critical" : "warning",
      subject: what,
      text: `the cluster has reached its limit of ${formatCount(max)} ${what}, so ${effect}`,
      command,
    }));
}

function nearLimits({ limits: uses = [] }: HealthFacts): Match[] {
  return uses
    .filter(({ used, max }) => used < max && used >= healthLimits.nearShare * max)
    .map(({ what, used, max, command }) => ({
      subject: what,
      text: `the cluster is near its limit of ${formatCount(max)} ${what} (${formatCount(used)} in use)`,
      command,
    }));
}

function fullQuotas({ fullQuotas: quotas = [] }: HealthFacts): Match[] {
  return quotas.map(({ namespace, what }) => ({
    text: `the namespace ${namespace} has reached its quota of ${what}`,
    ...(what === "unfinished runs" && { command: "pawl execution ls --status retrying" }),
    privacy: { namespace, permission: "jobs:read", redacted: `a namespace has reached its quota of ${what}` },
  }));
}

function unreadableSecrets({ unreadableSecrets: counts }: HealthFacts): Match[] {
  return [...(counts ?? [])].map(([namespace, count]) => ({
    text: `the cluster key can't decrypt ${counted(count, "secret")} in ${namespace}`,
    privacy: { namespace, permission: "secrets:write", redacted: "the cluster key can't decrypt some secrets" },
  }));
}

function expiryText(leftMs: number): string {
  return leftMs > 0 ? `expires in ${roughDuration(leftMs)}` : "has expired";
}

function expiringCertificate({ id, certificate }: MemberFacts, { nowMs }: HealthFacts): Match[] {
  if (certificate === undefined) return [];
  const leftMs = certificate.expiresAtMs - nowMs;
  if (leftMs >= EXPIRY_WARNING_MS) return [];
  const severity = leftMs < healthLimits.expiryCriticalMs ? "critical" : "warning";
  const advice = certificate.file === "ca.pem" ? { command: commands.replaceCa } : {};
  return [{ class: severity, text: `${certificate.file} of ${id} ${expiryText(leftMs)}`, ...advice }];
}

/**
 * Tokens warn like certificates, but only in the last third of their life, so that renewing one always ends the warning. A short-lived
 * token was meant to expire, and one that expired long ago isn't missed. Workers stop with their token, so theirs always get a warning.
 */
function tokenClass({ madeAtMs, expiresAtMs, grants }: TokenFacts, nowMs: number): Severity | "note" | undefined {
  const [leftMs, lifeMs] = [expiresAtMs - nowMs, expiresAtMs - madeAtMs];
  // The two ends of the lifetime come from different nodes' clocks.
  if (lifeMs <= healthLimits.shortLivedMs + limits.clockSkewMaxMs) {
    if (leftMs <= 0) return undefined;
    const isForWorkers = grants.some((grant) => grant.startsWith("worker:run@"));
    return isForWorkers && leftMs <= Math.max(lifeMs / 3, healthLimits.workerTokenNoticeMs) ? "warning" : "note";
  }
  if (leftMs < -healthLimits.expiryCriticalMs) return "note";
  const scale = Math.min(1, lifeMs / 3 / EXPIRY_WARNING_MS);
  if (leftMs >= scale * EXPIRY_WARNING_MS) return undefined;
  return leftMs < scale * healthLimits.expiryCriticalMs ? "critical" : "warning";
}

function expiringTokens({ tokens = [], nowMs }: HealthFacts, areProblems: boolean): Match[] {
  const matches: Match[] = [];
  for (const token of tokens) {
    const severity = tokenClass(token, nowMs);
    if (severity === undefined || (severity !== "note") !== areProblems) continue;
    const redacted = `a token is valid only until ${formatInstant(token.expiresAtMs).slice(0, "2026-01-01".length)}`;
    const text = `the token ${token.name} ${expiryText(token.expiresAtMs - nowMs)}`;
    matches.push({ class: severity, text, privacy: { namespace: "*", permission: "access:admin", redacted } });
    if (!areProblems && matches.length === healthLimits.findingsMax) break;
  }
  return matches;
}

function undeliveredAlerts({ undeliveredAlerts: alerts }: HealthFacts): Match[] {
  return alerts.map(({ id, namespace }) => ({
    text: `the alert ${id} can't be delivered`,
    privacy: { namespace, permission: "jobs:read", redacted: "an alert can't be delivered" },
  }));
}

function runsWithoutNode({ withoutNode = [] }: HealthFacts): Match[] {
  const redacted = "runs are due that no node can take";
  return withoutNode.map(({ namespace, need, count, example, isPlanned = false }) => {
    const why = example ? `${example.jobId}: ${example.reason}` : need && `waiting for ${need}`;
    const advice = example?.advice === undefined ? "" : `; ${example.advice}`;
    return {
      isPlanned,
      text: `no node can take ${counted(count, "due run")} in ${namespace}${why ? ` (${why})` : ""}${advice}`,
      ...(example && { command: pawlCommand`job why ${example.jobId}` }),
      privacy: { namespace, permission: "jobs:read", redacted, ...(need && { named: `${redacted}, waiting for ${need} in ${namespace}` }) },
    };
  });
}

function stuckRuns({ stuck = [] }: HealthFacts): Match[] {
  const redacted = "runs are due that can't start";
  return stuck.map(({ namespace, jobType, count, example }) => {
    const which = `of the type ${jobType} in ${namespace}`;
    return {
      text: `${counted(count, "due run")} ${which} can't start${example ? ` (${example.jobId}: ${example.reason})` : ""}`,
      ...(example && { command: pawlCommand`job why ${example.jobId}` }),
      privacy: { namespace, permission: "jobs:read", redacted, named: `${redacted}, ${which}` },
    };
  });
}

/** A queue can have jobs of any namespace, so only a caller who may read them all learns its name. */
function fullSlots({ slotHolders = [] }: HealthFacts): Match[] {
  const redacted = "due runs have waited a minute in which no slot came free";
  return slotHolders.map(({ queue, held, total }) => ({
    subject: queue,
    text: `${redacted}; the queue ${queue} holds ${formatCount(held)} of the ${counted(total, "slot")} that they could use`,
    command: "pawl execution ls --status running",
    privacy: { namespace: "*", permission: "jobs:read", redacted },
  }));
}

function failingJobs({ failingJobs: failing = [] }: HealthFacts): Match[] {
  return failing.map(({ namespace, count, jobId }) => ({
    text: `${jobId} ${count === 1 ? "keeps" : `and ${counted(count - 1, "other job")} keep`} failing in ${namespace}`,
    command: pawlCommand`job why ${jobId}`,
    privacy: { namespace, permission: "jobs:read", redacted: "a job keeps failing while newer runs replace the failed ones" },
  }));
}

function endingCalendars({ calendarEnds = [], nowMs }: HealthFacts): Match[] {
  return calendarEnds
    .filter(({ date }) => Date.parse(date) - nowMs < healthLimits.calendarNoticeMs)
    .map(({ name, date }) => ({
      subject: name,
      text: `the calendar ${name} has no holidays after ${date}, so its jobs run on later ones`,
    }));
}

function longHolds({ holds = [], nowMs }: HealthFacts): Match[] {
  return holds
    .filter(({ sinceMs }) => nowMs - sinceMs >= healthLimits.longHoldMs)
    .map(({ namespace, jobId }) => ({
      text: `${jobId} in ${namespace} is still waiting for its remaining outbox rows; check the sender, or resume the job`,
      command: pawlCommand`job why ${jobId}`,
      privacy: { namespace, permission: "jobs:read", redacted: "a job is still waiting for its remaining outbox rows" },
    }));
}

function outdatedSchedules({ outdatedSets = [], nowMs }: HealthFacts): Match[] {
  return outdatedSets
    .filter(({ sinceMs }) => nowMs - sinceMs >= healthLimits.outdatedSetMs)
    .map(({ namespace, name, present, release }) => ({
      text: `the schedules "${name}" in ${namespace} are those of version ${present}, but were last declared by version ${release}`,
      command: resetCommand({ namespace, name }),
      privacy: { namespace, permission: "jobs:read", redacted: "a set of schedules was last declared by an outdated version" },
    }));
}

function pausedQueues({ inPausedQueues = [] }: HealthFacts): Match[] {
  return inPausedQueues.map(({ namespace, queue, count }) => ({
    text: `the queue ${queue} is paused (${counted(count, "run")} due in ${namespace})`,
    command: pawlCommand`queue resume ${queue}`,
    privacy: { namespace, permission: "cluster:read", redacted: "runs are due in a paused queue" },
  }));
}

function differentSettings({ settings }: HealthFacts): Match[] {
  const members = [...(settings ?? [])];
  return [...new Set(members.flatMap(([, shared]) => Object.keys(shared)))].flatMap((name) => {
    const compared = members.filter(([, shared]) => name in shared);
    const groups = [...Map.groupBy(compared, ([, shared]) => shared[name]).values()].map((group) => group.map(([id]) => id));
    const [usual = [], ...others] = groups.sort((a, b) => b.length - a.length);
    const odd = others.flat();
    if (odd.length === 0) return [];
    const text = `the setting ${name} on ${joinWithAnd(odd)} differs from ${joinWithAnd(usual)}`;
    return [{ subject: name, text, class: SITE_SETTING.test(name) ? "note" : "warning", command: `pawl node settings ${odd[0]}` }];
  });
}

function voterCount({ members }: HealthFacts): Match[] {
  const voters = members.filter(({ role }) => role !== "learner").length;
  if (voters === 1) return [{ text: "with one voter, the cluster stops whenever that node does" }];
  return when(voters > 0 && voters % 2 === 0, `${voters} voters survive no more failures than ${voters - 1}`);
}

// Finds voters that can't reach each other. The cluster works as long as the leader reaches both, but they may not be able to replace it.

type MissingLink = { readonly nodeId: string; readonly subject: string; readonly text: string };

/** A voter that the leader can't reach is a problem of its own. */
function missingLinks(members: readonly MemberFacts[]): MissingLink[] {
  const voters = members.filter(({ role }) => role !== "learner");
  const followers = voters.filter(({ role, state }) => role === "voter" && state !== "unreachable");
  const lacks = (from: MemberFacts, to: MemberFacts): boolean => from.unlinked?.includes(to.id) === true;
  const votesFor = (one: MemberFacts): number => followers.filter((other) => !lacks(one, other) && !lacks(other, one)).length;
  const canElect = followers.some((each) => 2 * votesFor(each) > voters.length);
  const effect = canElect ? "" : ", so the cluster wouldn't survive losing its leader";
  return followers.flatMap((one, at) =>
    followers.slice(at + 1).flatMap((other) => {
      if (!lacks(one, other) && !lacks(other, one)) return [];
      const [from, to] = lacks(one, other) ? [one, other] : [other, one];
      const what = lacks(to, from) ? `${from.id} and ${to.id} can't reach each other` : `${from.id} can't reach ${to.id}`;
      return [{ nodeId: from.id, subject: `${one.id}/${other.id}`, text: what + effect }];
    }),
  );
}
