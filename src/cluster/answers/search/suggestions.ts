// Completes labels and owners. Archived jobs are read in the order of their places, so that each frame is unpacked once. A body may be
// that of a job which was since erased or replaced, so the job's row confirms each value before it is offered (H54).

import type { SpecSettings } from "../../../definition/spec.ts";
import { decodeDefinition, settingsOf, type Ended } from "../../../jobs/definition.ts";
import type { State } from "../../../jobs/state.ts";
import { storedEnded } from "../../../jobs/tables/endedrows.ts";
import { rangeOf } from "../../../jobs/tables/segments.ts";
import type { Query } from "../../../jobs/views.ts";
import { bodiesIncomplete, removalOf } from "../../../jobs/views/bodies.ts";
import { containsText, searchedTexts, searchOf } from "../../../jobs/views/searchtext.ts";
import type { SurveyAnswer } from "../../../jobs/views/surveys.ts";
import { cursorOf } from "../cursor.ts";
import type { JobList, JobSink } from "../joblist.ts";
import type { Read } from "../slices.ts";
import { mayHaveTraits } from "./namefilter.ts";
import { ascending, Shortlist } from "./shortlist.ts";

type Sources = { readonly state: State; readonly jobs: JobList };

const PLACES_PER_STEP = 8;
/** Every job has a term for its namespace and one for its type. */
const PLAIN_TERMS = 2;

export async function suggest({ state, jobs }: Sources, read: Read, query: Extract<Query, { kind: "suggestions" }>): Promise<SurveyAnswer> {
  const { kind, field, limit, cursor } = query;
  const values = new Shortlist<string>(limit, ascending);
  const filter = { ...query.filter, byWords: true };
  const search = searchOf(filter);
  const newsIn = ({ labels, owner = "" }: SpecSettings): string[] => {
    const texts = field === "owner" ? [owner] : Object.entries(labels).map(([key, value]) => `${key}=${value}`);
    return texts.filter((text) => text !== "" && values.isNews(text) && containsText(searchedTexts(text, {}), search, {}));
  };
  const offer = (spec: SpecSettings): void => newsIn(spec).forEach((text) => values.add(text));
  const [part, place] = cursorOf(cursor, "n", "f", "g", "e", "p");
  const hasFiles = state.segments.unplaced <= 0 && !state.bodies.hasHoles;
  const sink: JobSink = {
    active: (job, table) => {
      const definition = table.definitionOf(job);
      if (mayHaveTraits(definition)) offer(settingsOf(definition));
    },
    ended: ({ spec }) => offer(spec),
    needsSpec: true,
    skipsArchived: part === "p" || (hasFiles && part !== "g" && part !== "e"),
  };
  let next = part === "p" ? undefined : await jobs.scan(read, filter, cursor, sink);
  if (next === undefined && sink.skipsArchived === true) {
    const hasNews = (spec: SpecSettings): boolean => filter.namespaces?.includes(spec.namespace) !== false && newsIn(spec).length > 0;
    next = await eachPlace(state, read, part === "p" ? Number(place) : 0, (at) => {
      const ended = candidateAt(state, at, hasNews);
      if (ended !== undefined) jobs.addIfFits(ended, filter, sink);
    });
  }
  return { kind, values: values.items, isMore: values.isMore, cursor: next };
}

/** Returns the cursor to continue with, or undefined at the end. */
async function eachPlace({ segments }: State, read: Read, from: number, visit: (place: number) => void): Promise<string | undefined> {
  const left = segments
    .list()
    .filter((segment) => rangeOf(segment).to > from)
    .reverse();
  let place = from;
  const isDone = await read.run(() => {
    const segment = left.at(-1);
    if (segment === undefined) return true;
    const range = rangeOf(segment);
    place = segments.get(segment.number) === undefined ? range.to : Math.max(place, range.from);
    for (const end = Math.min(range.to, place + PLACES_PER_STEP); place < end; place++) visit(place);
    if (place >= range.to) left.pop();
    return left.length === 0;
  });
  return isDone ? undefined : `p:${place}`;
}

function candidateAt(state: State, place: number, hasNews: (spec: SpecSettings) => boolean): Ended | undefined {
  const body = state.bodies.body(place);
  if (body === undefined) throw bodiesIncomplete();
  if (body.definition.length === 0) {
    const ended = body.terms.length > PLAIN_TERMS ? storedEnded(state, body.jobId) : undefined;
    // If its body is elsewhere, it comes with that frame.
    return ended?.outline !== undefined && removalOf(state, ended) === undefined ? undefined : ended;
  }
  const definition = decodeDefinition(body.definition);
  const ended = mayHaveTraits(definition) && hasNews(settingsOf(definition)) ? storedEnded(state, body.jobId) : undefined;
  return ended?.outline?.body === place ? ended : undefined;
}
