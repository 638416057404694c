// An execution's optional details, for executors and views. An upstream run's id is left out if this node's history lacks that run.

import { executionId } from "../../base/token.ts";
import { utf8Text } from "../../base/bytes.ts";
import { decodeAbout, hasResult, KEPT, valuesOf, withoutValues, type About, type UpstreamRun } from "../about.ts";
import { settingsOf, type Definition } from "../definition.ts";
import { endings, type HistoryRow } from "../history.ts";
import type { UpstreamSpec } from "../../definition/spec.ts";
import { secretRowsFor, secretRowsOfPod } from "../run-secrets.ts";
import { isSeriesJob } from "../schedules/events.ts";
import type { State } from "../state.ts";
import { lastAttemptOf, stepBytesAtStart, stepsAtStart } from "../workflows/rules.ts";
import { coldKeys } from "../tables/cold.ts";
import type { ExecutionView } from "../views.ts";
import { checkpointOf } from "../apply/checkpoints.ts";
import { isUntimed } from "../../definition/stored.ts";
import { omissionIn } from "../warnings.ts";
import { alternativeFor, takeoverOf } from "./pods.ts";
import { BUILT_IN_TYPES } from "../../definition/job-types.ts";
import { bodyAt, filedDetails, removalOf, unlessMissing, whyRemoved } from "./bodies.ts";
import { findDefinition } from "../tables/definitionrows.ts";
import type { Removal } from "../finished/bodies.ts";
import { findEnded } from "../tables/endedrows.ts";
import { limits } from "../../limits.ts";
import { utf8Length } from "../../definition/steps.ts";
import { enlargedBytes } from "../results.ts";
import { isMarkedAtMostOnce } from "../delivery.ts";
import { knownSequence } from "../workflows/continued-runs.ts";
import { waitLeftMs, waitsByDefault } from "../targets/rules.ts";

const DAY_MS = 86_400_000;

export type RecordOf = (ordinal: number) => HistoryRow | undefined;

type Extras = About & { readonly resultOmitted?: string | undefined; readonly removal?: Removal };

/** With `jobId`, it also finds the details that left the state with their job, and leaves out what went with the job's body. */
export function extrasOf(state: State, sequence: number, jobId?: string): Extras | undefined {
  const stored = state.cold.get(coldKeys.about(sequence));
  const about = stored && withoutErasedEvents(state, decodeAbout(stored));
  if (about?.isErased) return { ...about, resultOmitted: whyRemoved("erased"), removal: "erased" };
  if (about?.hadResult !== undefined)
    return { ...about, resultOmitted: about.hadResult ? whyRemoved("expired") : undefined, removal: "expired" };
  if (jobId === undefined) return withValues(state, about);
  const ended = findEnded(state, jobId);
  const filed = about === undefined ? filedDetails(state, jobId, sequence, ended) : undefined;
  if (filed !== undefined) return typeof filed === "string" ? { atMs: 0, resultOmitted: whyRemoved(filed), removal: filed } : filed;
  const removal = ended && removalOf(state, ended);
  if (removal === undefined || removal === "lost") return withValues(state, about);
  const rest = (about && withoutValues(about)) ?? about ?? { atMs: 0 };
  return { ...rest, resultOmitted: about && hasResult(about) ? whyRemoved(removal) : undefined, removal };
}

function withValues(state: State, about: About | undefined): Extras | undefined {
  if (about?.filed === undefined) return about;
  const body = bodyAt(state, about.filed[0]);
  if (typeof body !== "string") return { ...about, ...valuesOf(decodeAbout(body.details)) };
  return { ...about, resultOmitted: hasResult(about) ? whyRemoved(body) : undefined, removal: body };
}

function withoutErasedEvents({ erasures }: State, about: About): About {
  const events = about.news && erasures.scrubbed(about.news.events);
  return about.news && events ? { ...about, news: { ...about.news, events } } : about;
}

/** A dependent that still runs, or may be redriven, gets a result that is in the state, whatever its job's `keep` says. */
function resultOf(state: State, sequence: number, jobId: string, isNeeded: boolean): Extras | undefined {
  const kept = isNeeded ? extrasOf(state, sequence) : undefined;
  return kept?.result === undefined ? extrasOf(state, sequence, jobId) : kept;
}

type LastResult = Extras & { readonly sequence: number };

/** A backup has no records, but a finished job's row names its last run. Returns undefined unless `ordinal` was that run's record. */
export function resultWithoutRecord(state: State, jobId: string, ordinal: number, isNeeded = false): LastResult | undefined {
  const ended = findEnded(state, jobId);
  const sequence = ended?.ordinal === ordinal ? (ended.outline?.detailsOf ?? ended.lastRun) : undefined;
  if (!sequence) return undefined;
  const stored = resultOf(state, sequence, jobId, isNeeded);
  // Any erasure may take the copy in the state (H35h).
  const found = stored?.result === undefined && stored?.removal === undefined ? filedDetails(state, jobId, sequence, ended) : stored;
  const extras: Extras | undefined = typeof found === "string" ? { atMs: 0, resultOmitted: whyRemoved(found) } : found;
  return extras && (extras.result ?? extras.resultOmitted) !== undefined ? { ...extras, sequence } : undefined;
}

/** Whether this node must fetch an upstream run's record or result before it can start this run. Asking fetches the result first. */
export function awaitsUpstream(state: State, slot: number, recordOf: RecordOf): boolean {
  if (!state.bodies.hasHoles && state.historySink.hole === undefined) return false;
  const definition = findDefinition(state, state.live.job[slot] as number, state.live.version[slot] as number);
  if (definition === undefined || !isUntimed(definition.specJson)) return false;
  return unlessMissing(() => startAbout(state, slot, definition, recordOf)) === "missing";
}

/** The reason for handing back a run that `awaitsUpstream`. */
export function whyAwaited({ bodies, historySink }: State): string {
  return bodies.hasHoles || historySink.hole !== undefined
    ? "the member hasn't fetched an upstream job's result yet; see `pawl cluster bodies`"
    : "";
}

/** The executor's extra context as JSON: upstream runs, alert events, secrets, checkpoint, inputs, steps and pod. Usually "". */
export function startAbout(state: State, slot: number, definition: Definition | undefined, recordOf: RecordOf): string {
  const { live } = state;
  if (definition === undefined) return "";
  const sequence = live.sequence[slot] as number;
  const isPod = state.pods.of(sequence) === undefined ? undefined : true;
  const rows = isPod ? secretRowsOfPod(state, sequence, definition) : secretRowsFor(state, definition);
  const secrets = rows && Object.fromEntries(rows.map(([name, { sealed }]) => [name, sealed]));
  const isMadeDue = live.originOf(slot) === REDRIVE || isUntimed(definition.specJson);
  const mayHaveInputs = live.originOf(slot) === TRIGGER && utf8Text(definition.specJson).includes('"inputs":');
  // A run can outlast the schedule that made it.
  const mayHaveEvent = isSeriesJob(state, live.job[slot] as number) || live.version[slot] !== state.jobs.revision[live.job[slot] as number];
  const { after, news, inputs, eventMs } = ((isMadeDue || mayHaveInputs || mayHaveEvent) && extrasOf(state, sequence)) || {};
  const checkpoint = checkpointOf(state, slot)?.text;
  const steps = stepsAtStart(state, slot);
  const hasDetails = !BUILT_IN_TYPES.has(state.classOfLive(slot).jobType);
  const lastAttempt = hasDetails ? lastAttemptOf(state, slot) : undefined;
  const deliverOnce = isMarkedAtMostOnce(state, slot) || undefined;
  const waitsForTarget = (waitsByDefault(state, slot) && waitLeftMs(state, slot) > 0) || undefined;
  const flag = isPod ?? deliverOnce ?? waitsForTarget ?? eventMs;
  if ((after ?? news ?? secrets ?? checkpoint ?? inputs ?? steps ?? lastAttempt ?? flag) === undefined) return "";
  const upstream = after && upstreamRuns(state, definition, after, recordOf, { withErrors: hasDetails, isNeeded: true });
  const takeover = isPod && takeoverOf(state, slot, Object.keys(secrets ?? {}).length);
  const alternative = isPod && alternativeFor(state, slot);
  const clockMs = news !== undefined ? state.clockMs : undefined;
  const known = live.originOf(slot) === REDRIVE ? knownSequence(state, slot) : sequence;
  const handler = {
    eventMs,
    steps,
    lastAttempt,
    deliverOnce,
    continues: known === sequence ? undefined : executionId(state.idSpace, known),
  };
  return JSON.stringify({ news, clockMs, upstream, secrets, checkpoint, inputs, isPod, takeover, alternative, waitsForTarget, ...handler });
}

/** A definition up to this size lists few upstream jobs. Unless their results are large, they don't count toward the size of a batch. */
const NARROW_SPEC_BYTES = 2_048;
/** An upstream run with a result of the usual size, all of it escaped. */
const UPSTREAM_MAX_CHARS = 2 * limits.resultMaxBytes + 512;

/** The contexts of one batch of starts. A context that was built to be measured isn't built again. */
export class StartAbouts {
  private readonly state: State;
  private readonly recordOf: RecordOf;
  private records: Map<number, HistoryRow | undefined> | undefined;
  private hasLargeResults = false;
  private measured: Map<number, string> | undefined;

  constructor(state: State, recordOf: RecordOf) {
    this.state = state;
    // Jobs that run after one job start together, so its record is looked up only for the first of them.
    this.recordOf = (ordinal) => {
      const records = (this.records ??= new Map<number, HistoryRow | undefined>());
      if (!records.has(ordinal)) records.set(ordinal, recordOf(ordinal));
      return records.get(ordinal);
    };
  }

  /**
   * About the size of a context, which can reach megabytes, or 0 for a small one. Once the batch `isFull`, no large results are read.
   * Returns undefined if it meets damage, which `awaitsUpstream` can't know of beforehand.
   */
  bytesOf(slot: number, definition: Definition | undefined, isFull = false): number | undefined {
    const { state } = this;
    // A hook has its run's steps in its payload.
    if (state.hooks.has(state.live.job[slot] as number)) return (definition?.specJson.length ?? 0) + stepBytesAtStart(state, slot);
    if (definition === undefined || !isUntimed(definition.specJson)) return stepBytesAtStart(state, slot);
    const isNarrow = definition.specJson.length <= NARROW_SPEC_BYTES;
    if (isFull && (!isNarrow || this.hasLargeResults)) return Number.POSITIVE_INFINITY;
    const text = unlessMissing(() => this.textOf(slot, definition));
    if (text === "missing") return undefined;
    (this.measured ??= new Map()).set(slot, text);
    if (!isNarrow) return utf8Length(text);
    const schedule = text.length > UPSTREAM_MAX_CHARS ? settingsOf(definition).schedule : undefined;
    if (schedule?.kind !== "after" || text.length <= schedule.upstreams.length * UPSTREAM_MAX_CHARS) return stepBytesAtStart(state, slot);
    this.hasLargeResults = true;
    return utf8Length(text);
  }

  textOf(slot: number, definition: Definition | undefined): string {
    return this.measured?.get(slot) ?? startAbout(this.state, slot, definition, this.recordOf);
  }
}

const BEYOND_UPSTREAM = `a run gets ${limits.largeValuesMaxBytes} bytes of upstream results; read this one by its id`;

/** Must match `origin` in apply/executions.ts. */
const TRIGGER = 1;
const REDRIVE = 2;

function upstreamRuns(
  state: State,
  definition: Definition,
  after: NonNullable<About["after"]>,
  recordOf: RecordOf,
  { withErrors = false, isNeeded = false } = {},
): UpstreamRun[] {
  const { schedule } = settingsOf(definition);
  const upstreams: readonly UpstreamSpec[] = schedule.kind === "after" ? schedule.upstreams : [];
  let largeBytes = 0;
  return after.flatMap(([ordinal, ending], at) => {
    const { jobId } = upstreams[at] ?? {};
    if (jobId === undefined) return [];
    const record = ordinal === 0 ? undefined : recordOf(ordinal);
    const restored = record === undefined && ending >= KEPT ? resultWithoutRecord(state, jobId, ordinal, isNeeded) : undefined;
    const sequence = (record ?? restored)?.sequence ?? 0;
    const id = sequence === 0 ? {} : { executionId: executionId(state.idSpace, sequence) };
    const run = { jobId, status: endings[ending % KEPT] as string, ...id };
    if (largeBytes > limits.upstreamReadMaxBytes && ending >= KEPT) return [{ ...run, resultOmitted: BEYOND_UPSTREAM }];
    const { result, resultOmitted: removed } =
      restored ?? (sequence === 0 || ending < KEPT ? undefined : resultOf(state, sequence, jobId, isNeeded)) ?? {};
    const bytes = enlargedBytes(result);
    largeBytes += bytes;
    if (bytes > 0 && largeBytes > limits.largeValuesMaxBytes) return [{ ...run, resultOmitted: BEYOND_UPSTREAM }];
    if (result !== undefined) return [{ ...run, result }];
    if (run.status !== "completed") return [withErrors && record?.note ? { ...run, error: state.erasures.shown(record).note } : run];
    if (removed !== undefined) return [{ ...run, resultOmitted: removed }];
    // If the history record is missing or expired, the `KEPT` flag tells whether the run had a result. The flag is only a guess if the
    // dependent job was added after the upstream run ended.
    const isLost = (record === undefined || record.endAtMs < state.historyFromDay * DAY_MS) && ending >= KEPT;
    const resultOmitted = isLost ? "its run is no longer, or not yet, in this node's history" : omissionIn(record?.note ?? "");
    return [resultOmitted === undefined ? run : { ...run, resultOmitted }];
  });
}

/** Adds the optional details to an execution's view. `definition` is undefined if the execution's job no longer exists. */
export function withAbout(
  state: State,
  execution: ExecutionView,
  sequence: number,
  definition: Definition | undefined,
  recordOf: RecordOf,
): ExecutionView {
  const about = extrasOf(state, sequence, execution.jobId);
  const checkpoint = checkpointOf(state, state.live.find(sequence));
  if (about === undefined && checkpoint === undefined) return execution;
  const { redriveOf, after, spans, news, result, resultOmitted, removal, aside, inputs, eventMs } = about ?? {};
  return {
    ...execution,
    ...(checkpoint && { checkpoint }),
    ...(redriveOf !== undefined && { redriveOf: executionId(state.idSpace, redriveOf) }),
    ...(after && definition && { upstream: upstreamRuns(state, definition, after, recordOf) }),
    ...(spans !== undefined && spans[0].to !== 0 && { forRun: executionId(state.idSpace, spans[0].to) }),
    ...(news && { news }),
    ...(result !== undefined && { result }),
    ...(resultOmitted !== undefined && execution.status === "completed" && { resultOmitted }),
    ...(removal && { removal }),
    ...(aside && { aside }),
    ...(inputs && { inputs }),
    ...(eventMs !== undefined && { eventMs }),
  };
}
