// Owns: what a batch of starts says beyond its columns: for each start that needs it the id and the spec of the job, as they are stored,
// one behind the other. Objects made of them in the core would be copied on their way to the face, and cost the core more than the start.

import { ByteReader, ByteWriter } from "../base/bytes.ts";
import { executionId } from "../base/token.ts";
import type { SpecSettings } from "../definition/spec.ts";
import type { LastAttempt, StepsAtStart } from "../definition/steps.ts";
import type { News, UpstreamRun } from "../jobs/about.ts";
import type { Definition } from "../jobs/definition.ts";
import { settingsFrom, specFrom } from "../definition/stored.ts";
import type { Alternative, PodTakeover } from "../jobs/pods/types.ts";
import type { RunLogFields } from "./executor.ts";
import { inputsOfRun } from "../definition/inputs.ts";
import type { InputValues } from "../definition/inputs.ts";

/** Of start i the bytes [ends[i - 1], ends[i]); none for one that needs nothing or whose definition was not there. */
export type DetailColumns = { readonly idSpace: string; readonly ends: Uint32Array; readonly bytes: Uint8Array };

export type StartDetails = {
  readonly jobId: string;
  readonly executionId: string;
  readonly payload: unknown;
  /** True for at_most_once: the executor may not send anything a second time. */
  readonly deliverOnce: boolean;
  /** What its job says that it needs; it may use no more. */
  readonly memoryMib?: number;
  readonly cpu?: number;
  /** It fails when nothing is heard of it for so long. */
  readonly heartbeatMs?: number;
  /** What it gives back is kept. */
  readonly keepsResult?: boolean;
  readonly outputEncoding?: string;
  /** Its `exit_codes` or `status_codes`: a job has only those that fit its type. */
  readonly codes?: string;
  readonly waitsForTarget?: true;
  readonly keepOutputMs?: number;
  /** Of a job that runs after others: the executions that it follows, in the order in which its job names their jobs. */
  readonly upstream?: readonly UpstreamRun[];
  /** What its trigger set, over the job's defaults. */
  readonly inputs?: InputValues;
  /** Of a series: the time of its event. */
  readonly eventMs?: number;
  /** Of an alert: what it tells. */
  readonly news?: News;
  /** Of an alert: the cluster's time at the start. The sender's own clock may be the very problem that it reports. */
  readonly clockMs?: number;
  /** Of an alert: the least time between two messages. */
  readonly everyMs?: number;
  /** What the attempts before it have saved last, as JSON. */
  readonly checkpoint?: string;
  readonly steps?: StepsAtStart;
  readonly lastAttempt?: LastAttempt;
  /** The id of the failed run that this redrive continues. */
  readonly continues?: string;
  /** The cluster expects it to bind a pod before it runs, or has one for it to take over (H31). */
  readonly isPod?: true;
  readonly takeover?: PodTakeover;
  readonly alternative?: Alternative;
  /** What its payload refers to by name, sealed. */
  readonly secrets?: Readonly<Record<string, string>>;
  readonly namespace?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly traceparent?: string | undefined;
  readonly settings?: SpecSettings;
};

/** The lengths, and a short `about`. */
const START_EXTRA_BYTES = 48;

export function expectedDetailBytes(definitions: readonly (Definition | undefined)[]): number {
  return definitions.reduce((sum, each) => (each ? sum + each.jobId.length + each.specJson.length + START_EXTRA_BYTES : sum), 0);
}

export class DetailsWriter {
  private readonly ends: Uint32Array;
  private readonly out: ByteWriter;
  private count = 0;

  constructor(starts: number, expectedBytes?: number) {
    this.out = new ByteWriter(expectedBytes);
    this.ends = new Uint32Array(starts);
  }

  /** Of the next start. `about`: what it follows, as JSON of these two fields; "" for nothing. */
  add(definition: Pick<Definition, "jobId" | "specJson"> | undefined, about = ""): void {
    if (definition !== undefined) {
      this.out.string(definition.jobId);
      this.out.bytes(definition.specJson);
      if (about !== "") this.out.string(about);
    }
    this.ends[this.count++] = this.out.length;
  }

  take(idSpace: string): DetailColumns {
    return { idSpace, ends: this.ends, bytes: this.out.take() };
  }
}

export function hasDetails({ ends }: DetailColumns, i: number): boolean {
  return ends[i] !== (i === 0 ? 0 : ends[i - 1]);
}

export function runIdsOf(columns: DetailColumns, i: number, sequence: number): RunLogFields {
  const jobId = hasDetails(columns, i) ? new ByteReader(columns.bytes, i === 0 ? 0 : columns.ends[i - 1]).string() : undefined;
  return { jobId, executionId: executionId(columns.idSpace, sequence) };
}

/**
 * As the worker gets them that is no member, and has no key of the cluster: with the secrets themselves in the place of what is sealed.
 * Those that cannot be opened are left out.
 */
export function withOpenSecrets(
  columns: DetailColumns, open: (namespace: string, name: string, sealed: string) => string | undefined,
): DetailColumns {
  const out = new ByteWriter(4096);
  const ends = columns.ends.map((end, i) => {
    const from = i === 0 ? 0 : (columns.ends[i - 1] as number);
    const input = new ByteReader(columns.bytes.subarray(from, end));
    const [jobId, specJson] = end === from ? [] : [input.string(), input.bytes()];
    const about = input.left === 0 ? undefined : (JSON.parse(input.string()) as StartAbout);
    if (jobId === undefined || specJson === undefined || about?.secrets === undefined) out.raw(columns.bytes.subarray(from, end));
    else {
      const { namespace } = settingsFrom(specJson);
      const opened = Object.entries(about.secrets).flatMap(([name, sealed]) => {
        const value = open(namespace, name, sealed);
        return value === undefined ? [] : [[name, value] as const];
      });
      out.string(jobId);
      out.bytes(specJson);
      out.string(JSON.stringify({ ...about, secrets: Object.fromEntries(opened) }));
    }
    return out.length;
  });
  return { idSpace: columns.idSpace, ends, bytes: out.take() };
}

type HandlerFields = "steps" | "lastAttempt" | "continues" | "deliverOnce";
type PodFields = "isPod" | "takeover" | "alternative";
type RunFields = "upstream" | "news" | "clockMs" | "secrets" | "checkpoint" | "inputs" | "waitsForTarget" | "eventMs";
export type StartAbout = Pick<StartDetails, RunFields | HandlerFields | PodFields>;

/** Undefined where there are none. */
export function detailsOf(columns: DetailColumns, i: number, sequence: number): StartDetails | undefined {
  if (!hasDetails(columns, i)) return undefined;
  const input = new ByteReader(columns.bytes, i === 0 ? 0 : columns.ends[i - 1]);
  const jobId = input.string();
  const specJson = input.bytes();
  const spec = specFrom(specJson);
  const { payload } = spec;
  const about = input.at < (columns.ends[i] as number) ? (JSON.parse(input.string()) as StartAbout) : undefined;
  const { namespace, labels, traceparent, class: { delivery, resources, heartbeatMs } } = spec;
  const deliverOnce = delivery === "at_most_once";
  const details: { -readonly [Key in keyof StartDetails]: StartDetails[Key] } = {
    jobId, executionId: executionId(columns.idSpace, sequence), payload, deliverOnce, namespace, labels, traceparent, settings: spec,
  };
  const codes = spec.exitCodes ?? spec.statusCodes;
  const inputs = inputsOfRun(spec.inputs, about?.inputs);
  if (resources?.memoryMib) details.memoryMib = resources.memoryMib;
  if (resources?.cpuMilli) details.cpu = resources.cpuMilli / 1_000;
  if (heartbeatMs !== undefined) details.heartbeatMs = heartbeatMs;
  if (spec.keepsResult) details.keepsResult = true;
  if (spec.class.targetWaitMs !== undefined) details.waitsForTarget = true;
  if (spec.outputEncoding) details.outputEncoding = spec.outputEncoding;
  if (spec.schedule.kind === "alert") details.everyMs = spec.schedule.everyMs;
  if (about) Object.assign(details, about);
  if (codes) details.codes = codes;
  if (spec.keepOutputMs) details.keepOutputMs = spec.keepOutputMs;
  if (inputs) details.inputs = inputs;
  return details;
}
