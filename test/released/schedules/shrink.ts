// Makes a program smaller while it still shows a difference.

import type { Action, JobType, Program } from "./program.ts";

const TRIES_MAX = 120;

const OPTIONAL_FIELDS = new Set([
  ...["priority", "queue", "rate", "isAtMostOnce", "hasStep", "hasOnFailure"],
  ...["keys", "key", "inMs", "failures", "crashAfterMs", "fault", "stopsAfterMs", "isFair"],
]);

export async function shrink(program: Program, stillDiffers: (smaller: Program) => Promise<boolean>): Promise<Program> {
  let best = program;
  let tries = 0;
  for (const candidatesOf of [withoutAction, withFewerJobs, withoutField, withoutAction]) {
    // After a success, the next untried candidate has moved up to the same position.
    for (let at = 0; tries < TRIES_MAX; tries++) {
      const candidate = candidatesOf(best)[at];
      if (candidate === undefined) break;
      const smaller = withoutUnusedTypes(candidate);
      if (smaller.types.length > 0 && (await stillDiffers(smaller))) best = smaller;
      else at++;
    }
  }
  return best;
}

/** Later actions first, because a worker is needed only while its jobs are there. */
function withoutAction(program: Program): Program[] {
  return program.actions.map((_, at) => ({ ...program, actions: program.actions.toSpliced(at, 1) })).toReversed();
}

function withFewerJobs(program: Program): Program[] {
  return program.actions.flatMap((action, at) => {
    if (action.kind !== "enqueue" || action.count === 1) return [];
    return { ...program, actions: program.actions.with(at, { ...action, count: Math.ceil(action.count / 2) }) };
  });
}

function simpler<Part extends Action | JobType>(part: Part): Part[] {
  const isRequired = (name: string): boolean => name === "queue" && "kind" in part;
  return Object.entries(part)
    .filter(([name, value]) => OPTIONAL_FIELDS.has(name) && !isRequired(name) && value !== undefined && value !== false)
    .map(([name]) => ({ ...part, [name]: undefined }));
}

function withoutField(program: Program): Program[] {
  const { types, actions } = program;
  return [
    ...types.flatMap((type, at) => simpler(type).map((each) => ({ ...program, types: types.with(at, each) }))),
    ...actions.flatMap((action, at) => simpler(action).map((each) => ({ ...program, actions: actions.with(at, each) }))),
  ];
}

function withoutUnusedTypes(program: Program): Program {
  const named = program.types.filter(({ name }) => program.actions.some((action) => "type" in action && action.type === name));
  const types = program.types.filter((type) => named.includes(type) || named.some(({ workflow }) => workflow?.child === type.name));
  const actions = program.actions.flatMap((action): Action | Action[] => {
    if (action.kind !== "start worker") return action;
    const own = action.types.filter((name) => types.some((type) => type.name === name));
    return own.length === 0 ? [] : { ...action, types: own };
  });
  return { ...program, types, actions };
}
