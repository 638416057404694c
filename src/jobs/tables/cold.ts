// Owns: the keys of cold rows: what is stored but not needed to fire a job. Reads and writes go through what changed since the last
// checkpoint (src/storage), so that an unflushed row is never missed (H10b).

/** Declared here, implemented by src/storage. All synchronous. */
export interface ColdRows {
  /** What was read lately stays in memory; not what is read "once", by who goes through a great many. */
  get(key: string, often?: "once"): Uint8Array | undefined;
  put(key: string, value: Uint8Array): void;
  /** As put, for a key that has no row: there is nothing to be looked for in its place. */
  add(key: string, value: Uint8Array): void;
  del(key: string): void;
}

const HEX_CODES = Uint8Array.from("0123456789abcdef", (digit) => digit.charCodeAt(0));

/** Each run in a chain makes several keys, and `toString(16)` takes about twice as long as this. */
function hex(value: number, digits: 4 | 8 | 12): string {
  if (digits === 4 || value >>> 0 !== value) return value.toString(16).padStart(digits, "0");
  const at = (shift: number): number => HEX_CODES[(value >>> shift) & 15] as number;
  const low = String.fromCharCode(at(28), at(24), at(20), at(16), at(12), at(8), at(4), at(0));
  return digits === 8 ? low : `0000${low}`;
}

/** A job's definition is added, read and deleted by this key, and few job numbers are in use at once unless there is a backlog. */
const firstDefinitionKeys = Array.from<string | undefined>({ length: 4_096 });

function definitionKey(job: number, revision: number): string {
  const isKept = revision === 1 && job < firstDefinitionKeys.length;
  const key = (isKept ? firstDefinitionKeys[job] : undefined) ?? `def/${hex(job, 8)}/${hex(revision, 8)}`;
  if (isKept) firstDefinitionKeys[job] = key;
  return key;
}

function placeText(place: number): string {
  return place.toString(16).padStart(13, "0");
}

/** Reads the key of an id list or a "replaced" row. */
export function dayAndPlaceIn(key: string): { readonly day: number; readonly place: number } {
  const [, day = "", place = ""] = key.split("/");
  return { day: Number.parseInt(day, 16), place: Number.parseInt(place, 16) };
}

export function dueTimeIn(leftoversKey: string): number {
  return Number.parseInt(leftoversKey.slice(coldKeys.leftovers.length), 16);
}

/** The run of an "about" row, or the record of a "left" row. */
export function lastNumberIn(key: string): number {
  return Number.parseInt(key.slice(key.lastIndexOf("/") + 1), 16);
}

export const coldKeys = {
  definitions: "def/",
  definition: definitionKey,
  definitionBlocks: "together/",
  definitionBlock: (block: number): string => `together/${hex(block, 8)}`,
  /** What became of a job that left the table, by its id and by its last status. */
  ended: (jobId: string): string => `ended/${jobId}`,
  endedBy: (status: string, jobId: string): string => `by/${status}/${jobId}`,
  endedCounts: "count/",
  /** Closed segments of finished jobs, and the ids of their jobs, by day and first place (segments.ts). */
  segments: "segment/",
  segment: (number: number): string => `segment/${hex(number, 8)}`,
  idLists: "ids/",
  idList: (day: number, place: number): string => `ids/${hex(day, 8)}/${placeText(place)}`,
  /** What is left of finished jobs whose ids were used again (placing.ts). */
  earlier: (jobId: string): string => `earlier/${jobId}/`,
  earlierRun: (jobId: string, sequence: number): string => `earlier/${jobId}/${hex(sequence, 12)}`,
  earlierJob: (jobId: string, place: number): string => `earlier/${jobId}/p${placeText(place)}`,
  replacements: "replaced/",
  replaced: (day: number, place: number): string => `replaced/${hex(day, 8)}/${placeText(place)}`,
  /** Finished jobs with a `keep` whose definitions are in the state, by the time that it ends (keep.ts). */
  keeps: "keep/",
  keep: (untilMs: number, jobId: string): string => `keep/${hex(untilMs, 12)}/${jobId}`,
  /** What finished jobs have left in other rows, by the time that it goes, and what a job in the table notes for that (leftovers.ts). */
  leftovers: "leftovers/",
  leftover: (dueAtMs: number, name: string): string => `leftovers/${hex(dueAtMs, 12)}/${name}`,
  /** Sorts after all that can become due, and expires as they do (unfiled.ts). */
  lapsed: (jobId: string): string => `leftovers/lapsed/${jobId}`,
  stay: (job: number): string => `stay/${hex(job, 8)}`,
  /** What may yet leave the state for the files (unfiled.ts). */
  unfiledJobs: "unfiled/job/",
  unfiledJob: (jobId: string): string => `unfiled/job/${jobId}`,
  unfiledRuns: "unfiled/run/",
  unfiledRun: (dueAtMs: number, name: string): string => `unfiled/run/${hex(dueAtMs, 12)}/${name}`,
  erasures: "erasure/",
  erasure: (index: number): string => `erasure/${hex(index, 12)}`,
  /** A job's previous revision, once the segment that had it has expired. */
  carried: (jobId: string): string => `carried/${jobId}`,
  /** Whose number it was up to this history ordinal: from old records back to ids. */
  lefts: "left/",
  left: (job: number, ordinal: number): string => `left/${hex(job, 8)}/${hex(ordinal, 12)}`,
  deleted: (jobId: string): string => `deleted/${jobId}`,
  keys: "key/",
  idempotency: (scope: string): string => `key/${scope}`,
  generations: "gen/",
  generation: (generation: number, scope: string): string => `gen/${hex(generation, 8)}/${scope}`,
  /** Last error of an execution that is live. */
  notes: "note/",
  note: (sequence: number): string => `note/${hex(sequence, 12)}`,
  /** How far a live execution has got (checkpoints.ts). */
  checkpoint: (sequence: number): string => `save/${hex(sequence, 12)}`,
  /** The live redrive that continues a run (continued-runs.ts). */
  continuation: (sequence: number): string => `redrive/${hex(sequence, 12)}`,
  /** The pod of a running attempt (pods.ts), and the secrets that it started with. */
  pods: "pod/",
  pod: (sequence: number): string => `pod/${hex(sequence, 12)}`,
  podSecrets: (sequence: number): string => `podsecrets/${hex(sequence, 12)}`,
  /** The steps of a live execution or a dead letter (workflows/step-logs.ts). */
  stepLog: (sequence: number): string => `steps/${hex(sequence, 12)}`,
  stepPage: (root: number, page: number): string => `steps/${hex(root, 12)}/${hex(page, 4)}`,
  /** Signals and children of workflows (ties.ts, mailboxes.ts, families.ts). */
  ties: "tie/",
  tie: (job: number): string => `tie/${hex(job, 8)}`,
  mailbox: (key: string): string => `mail/${key}`,
  signal: (key: string, number: number): string => `mail/${key}/${hex(number, 8)}`,
  family: (root: number): string => `family/${hex(root, 12)}`,
  lateOutcome: (root: number, name: string): string => `family/${hex(root, 12)}/${name}`,
  unattendeds: "tend/",
  unattended: (root: number): string => `tend/${hex(root, 12)}`,
  /** What few executions have beside their rows (about.ts); of a record without an execution, by its ordinal. */
  abouts: "about/",
  about: (sequence: number): string => `about/${hex(sequence, 12)}`,
  aboutRecord: (ordinal: number): string => `about/r${hex(ordinal, 12)}`,
  /** What a job runs after, and how far its own followers know of its ends (links.ts). */
  afters: "after/",
  after: (job: number): string => `after/${hex(job, 8)}`,
  tellings: "telling/",
  telling: (job: number): string => `telling/${hex(job, 8)}`,
  alerts: "alert/",
  alert: (job: number): string => `alert/${hex(job, 8)}`,
  deadLetters: "dead/",
  deadLetter: (jobId: string): string => `dead/${jobId}`,
  completions: (minute: number): string => `completed/${hex(minute, 8)}`,
  principals: "access/",
  principal: (number: number): string => `access/${hex(number, 8)}`,
  /** By namespace and name; sealed by the face that was asked. */
  secrets: "secret/",
  secret: (namespace: string, name: string): string => `secret/${namespace}/${name}`,
  calendars: "calendar/",
  calendar: (name: string): string => `calendar/${name}`,
  refreshes: "refresh/",
  refresh: (calendar: string): string => `refresh/${calendar}`,
  /** Whose a node's number was, up to which record of the history (formernodes.ts). */
  formerNodes: "node/",
  formerNode: (until: number, number: number): string => `node/${hex(until, 12)}/${hex(number, 4)}`,
  audits: "audit/",
  audit: (book: string, number: number): string => `audit/${book}/${hex(number, 12)}`,
  /** Operations on many jobs, and the due times of backfills (operations.ts). */
  operations: "work/",
  operation: (number: number): string => `work/${hex(number, 12)}`,
  backfill: (number: number): string => `backfill/${hex(number, 12)}`,
  /** How many executions a schedule has made that may make only so many (schedules/run-counts.ts). */
  runCount: (job: number): string => `runs/${hex(job, 8)}`,
  /** The nodes on which a live execution has failed (failed-nodes.ts). */
  failedNodes: "failedon/",
  failedNodesOf: (slot: number): string => `failedon/${hex(slot, 8)}`,
  /** A run that keeps its place in its key's order (kept-places.ts). */
  keptPlaces: "order/",
  keptPlace: (slot: number): string => `order/${hex(slot, 8)}`,
  /** A live execution's wait for its target (targets/apply.ts). */
  targetWaits: "target/",
  targetWait: (slot: number): string => `target/${hex(slot, 8)}`,
  /** Failures in a row of a job whose runs were replaced (streaks.ts). */
  streaks: "streak/",
  streak: (job: number): string => `streak/${hex(job, 8)}`,
  /** The upcoming events of a series that have a record (events.ts). */
  events: (job: number): string => `events/${hex(job, 8)}`,
  /** Upcoming runs that will be skipped (skips.ts). */
  skips: "skip/",
  skip: (job: number): string => `skip/${hex(job, 8)}`,
  /** Unfinished hooks, and jobs that may still get one (hooks.ts). */
  hooks: "hook/",
  hook: (job: number): string => `hook/${hex(job, 8)}`,
  holds: "hold/",
  hold: (job: number): string => `hold/${hex(job, 8)}`,
  /** Jobs that run on every node, and their copies (everynode.ts). */
  parents: "parent/",
  parent: (job: number): string => `parent/${hex(job, 8)}`,
  copies: "copy/",
  copy: (job: number): string => `copy/${hex(job, 8)}`,
  /** From state version 5 (tables/settings.ts, gone-workers.ts). */
  settings: "setting/",
  setting: (name: string): string => `setting/${name}`,
  goneWorkers: "gone/",
  goneWorker: (number: number): string => `gone/${hex(number, 4)}`,
  /** Pages of columns (paged-columns.ts). */
  jobKeys: "jobkeys/",
  keyArrivals: "keyarrivals/",
  keyRates: "keyrates/",
  keyTurns: "keyturns/",
  windows: "windows/",
  schedules: "sch/",
  classes: "cls/",
} as const;
