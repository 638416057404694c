// Validates the worker messages that end up in the Raft log: the hello that a worker sends when it connects, and its reports about steps
// and pods.

import { Type } from "typebox";
import { PawlError } from "../../base/errors.ts";
import type { StepWrite } from "../../definition/steps.ts";
import type { WorkerOffer } from "../../jobs/attach.ts";
import type { PodWrite } from "../../jobs/pods.ts";
import { limits } from "../../limits.ts";
import type { WorkerHello } from "../../worker/remote/messages.ts";
import { NAMESPACE } from "../../definition/fields.ts";
import { MEMBER_ID } from "../schemas.ts";
import { validator } from "../validation.ts";

const number = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const texts = (max: number, pattern?: string): ReturnType<typeof Type.Array> =>
  Type.Array(Type.String({ minLength: 1, maxLength: 64, ...(pattern === undefined ? {} : { pattern }) }), { maxItems: max });

const hello = Type.Object(
  {
    node: Type.String({ pattern: MEMBER_ID }),
    cluster: Type.Optional(Type.String({ minLength: 1, maxLength: 64 })),
    birth: Type.Integer({ minimum: 1, maximum: 2 ** 48 - 1 }),
    turn: Type.Integer({ minimum: 0, maximum: 2 ** 32 - 1 }),
    newest: number,
    slots: Type.Integer({ minimum: 1, maximum: limits.slotsMax }),
    lostAfterMs: Type.Integer({ minimum: limits.workerLostMinMs, maximum: limits.workerLostMaxMs }),
    tags: texts(limits.workerTagsMax + limits.podTemplatesMax),
    offer: Type.Object(
      {
        types: texts(limits.workerTypesMax),
        namespaces: texts(limits.workerTypesMax, NAMESPACE),
        version: Type.String({ maxLength: 64 }),
        leavesIdle: Type.Optional(Type.Boolean()),
        cpuMilli: number,
        memoryMib: number,
      },
      { additionalProperties: false },
    ),
    held: Type.Array(
      Type.Object({ sequence: Type.Integer({ minimum: 1, maximum: 2 ** 48 - 1 }), token: number }, { additionalProperties: false }),
      { maxItems: 2 * limits.slotsMax },
    ),
  },
  { additionalProperties: false },
);

export const parseHello = parser<WorkerHello>(hello);

const closed = { additionalProperties: false };
const step = Type.Object({ name: Type.String(), kind: Type.Enum(["step", "failure"]), value: Type.String(), durationMs: number }, closed);
const write = Type.Object({ sequence: number, token: number, step: Type.Optional(step) }, closed);
const checkSteps = validator(Type.Object({ id: number, writes: Type.Array(write, { maxItems: limits.takeBatchMax }) }), true);

/** Validates the field types and total size of a batch of steps. The state machine checks each step's name and size. */
export function parseSteps(frame: unknown): readonly StepWrite[] {
  const checked = checkSteps(frame);
  if ("error" in checked) throw checked.error;
  const { writes } = checked.value as { writes: StepWrite[] };
  if (Buffer.byteLength(JSON.stringify(writes)) <= limits.bodyMaxBytes) return writes;
  throw new PawlError("too_large", `writes: a batch of steps can have up to ${limits.bodyMaxBytes} bytes`);
}

function parser<T>(schema: Parameters<typeof validator>[0]): (value: unknown) => T {
  let checkValue: ReturnType<typeof validator> | undefined;
  return (value) => {
    const checked = (checkValue ??= validator(schema, true))(value);
    if ("error" in checked) throw checked.error;
    return checked.value as T;
  };
}

const name = Type.String({ pattern: "^[ -~]+$", maxLength: limits.podNameMaxChars });
const pod = Type.Optional(Type.Object({ namespace: name, name, uid: name }, closed));
const waiting = Type.String({ maxLength: limits.errorTextMaxBytes });
const podWrite = Type.Object({ sequence: number, token: number, adoptions: number, serial: number, pod, waiting }, closed);

export const parsePod = parser<{ id: number; write: PodWrite }>(Type.Object({ id: number, write: podWrite }));
export const parseTokens = parser<{ id: number; tokens: string[] }>(Type.Object({ id: number, tokens: texts(limits.endedTokensMax) }));
export const parseOffer = parser<Pick<WorkerOffer, "pool" | "withdrawn">>(
  Type.Object({ pool: Type.Optional(name), withdrawn: Type.Optional(texts(limits.workerTypesMax)) }, closed),
);
