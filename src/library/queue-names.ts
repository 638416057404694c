// A queue named "mail" is shared by all namespaces, and "shop:mail" belongs to one. ":mail" stands for the latter in any namespace.

import { libraryLimits } from "../limits/library.ts";

export function isRelativeQueue(name: unknown): name is `:${string}` {
  return typeof name === "string" && name.startsWith(":");
}

export function queueIn<Name>(namespace: string, name: Name): Name | string {
  return isRelativeQueue(name) ? namespace + name : name;
}

/** The queues that one connection has named. */
export class QueueNames {
  /** By the part after the colon. */
  private readonly first = new Map<string, string>();

  /** Returns a warning if the name is easily mistaken for an earlier one. */
  add(name: string): string | undefined {
    const shared = name.slice(name.indexOf(":") + 1);
    const earlier = this.first.get(shared);
    if (earlier === undefined && this.first.size < libraryLimits.queueNamesMax) this.first.set(shared, name);
    if (earlier === undefined || (earlier === shared) === (name === shared)) return undefined;
    const owned = name === shared ? earlier : name;
    return `"${shared}" and "${owned}" are different queues, each with its own jobs, limits and pause; write ":${shared}" for both`;
  }
}

/** The queue in which one connection last used each of its recent concurrency keys. */
export class KeyQueues {
  private readonly queues = new Map<string, string>();

  /** Returns a warning if the key was in another queue. */
  add(key: string, queue: string): string | undefined {
    // ":mail" and "shop:mail" are one queue.
    const [earlier, name] = [this.queues.get(key), queue.slice(Math.max(0, queue.indexOf(":")))];
    if (this.queues.size >= libraryLimits.queueNamesMax) this.queues.clear();
    this.queues.set(key, name);
    if (earlier === undefined || earlier === name) return undefined;
    const both = [earlier, name].map((each) => (each === "" ? "the namespace's own queue" : `"${each}"`)).join(" and ");
    return `jobs with one concurrency key are in ${both}, so they can start in any order; if their order matters, give them one queue`;
  }
}
