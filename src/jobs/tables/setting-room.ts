// Divides the room for settings, from state version 5 on. What keeps the cluster safe always fits, and a namespace has room of its own.

import { ownerOf } from "../../definition/queues.ts";
import { limits } from "../../limits.ts";
import { OWN } from "./groups.ts";

/** Settings with the same `name` share `max` places. */
export type SettingRoom = { readonly name: string; readonly max: number; readonly refusal: string };

export const SHARED_ROOM = "shared";

/** Returns undefined for a setting that always fits: an operator's pause or drain, or what the cluster keeps for itself. */
export function roomOf(name: string): SettingRoom | undefined {
  const [kind, target = ""] = name.split("/");
  if ((kind === "queue" || kind === "halt") && target.startsWith(OWN)) {
    const owner = ownerOf(target.slice(OWN.length));
    const [done, way] = kind === "queue" ? ["set limits on", "reset"] : ["paused", "resume"];
    const refusal = `${owner} has ${done} ${limits.ownQueuesMax} queues; ${way} some, and use a concurrency key for each customer`;
    return { name: `${kind} ${owner}`, max: limits.ownQueuesMax, refusal };
  }
  if (kind !== "queue" && kind !== "namespace") return undefined;
  const refusal = `${limits.settingsMax} queues and namespaces have settings; reset some, and use a concurrency key for each customer`;
  return { name: SHARED_ROOM, max: limits.settingsMax, refusal };
}

export function isOperatorsHalt(name: string): boolean {
  return /^(?:pause$|drain\/|halt\/)/.test(name) && roomOf(name) === undefined;
}

/** Resume times compete only with those of the same owner. `queue` is the name of a `QueueRow`. */
export function resumeRoomOf(queue: string): string {
  return queue.startsWith(OWN) ? (ownerOf(queue.slice(OWN.length)) as string) : "";
}

/** Whether the setting is a cold row. There can be many of these, or they can be large, and the rest is rewritten in every checkpoint. */
export function isStoredApart(name: string): boolean {
  return /^(?:(?:queue|halt|drain|namespace)\/|(?:scoped-)?types$|lost-records$)/.test(name);
}
