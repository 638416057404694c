// Names the sets that manage jobs (H25). `pawl apply` has cluster-wide names. A set of `setSchedules` is named NAMESPACE:NAME, and belongs
// to that namespace. The name of an apply can't have a colon, so the two never meet.

import { pawlCommand } from "../base/values.ts";

export function scheduleSetName(namespace: string, name: string): string {
  return `${namespace}:${name}`;
}

/** Returns undefined for the name of an apply. */
export function splitScheduleSet(set: string): { readonly namespace: string; readonly name: string } | undefined {
  const [namespace = "", name] = set.split(":");
  return name === undefined ? undefined : { namespace, name };
}

/** The command or call that manages a set. */
export function managerText(set: string): string {
  const own = splitScheduleSet(set);
  return own === undefined ? `pawl apply --name ${set}` : `setSchedules("${own.name}")`;
}

export function resetCommand({ namespace, name }: { readonly namespace: string; readonly name: string }): string {
  return pawlCommand`schedule reset ${name} --namespace ${namespace}`;
}
