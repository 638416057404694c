// What counts are kept by: a place, which is a namespace, a job type and a queue, and a status.

export type CountPlace = { readonly namespace: string; readonly jobType: string; readonly queue: string };

/** Whatever is left out matches everything. */
export type PlaceFilter = {
  readonly namespaces?: readonly string[] | undefined;
  readonly jobType?: string | undefined;
  readonly queue?: string | undefined;
};

export function isAt(place: CountPlace, { namespaces, jobType = place.jobType, queue = place.queue }: PlaceFilter): boolean {
  return place.jobType === jobType && place.queue === queue && (namespaces?.includes(place.namespace) ?? true);
}

/** Only the type can contain a space. */
export function placeKey({ namespace, queue, jobType }: CountPlace): string {
  return `${namespace} ${queue} ${jobType}`;
}

export function placeOfKey(key: string): CountPlace {
  const [namespace = "", queue = "", ...type] = key.split(" ");
  return { namespace, queue, jobType: type.join(" ") };
}

/** A job can have several of these, for example if it recurs. A list shows the first. */
export const countedStatuses = ["running", "retrying", "sleeping", "waiting", "scheduled", "paused"] as const;
export type CountedStatus = (typeof countedStatuses)[number];

/** The statuses of the libraries' lists. "failed" stands for dead letters. */
export const listedStatuses = [...countedStatuses, "failed", "completed", "cancelled"] as const;
export type ListedStatus = (typeof listedStatuses)[number];
