// The error of an attempt that certainly did no work. The state doesn't record that: it counts such attempts with the interrupted ones.

const PREFIX = "not started: ";

export function notStartedError(why: string): string {
  return PREFIX + why;
}

/** A run keeps only its last error, so this is known only for a run with one attempt. */
export function wasNeverStarted({ attempt, error }: { readonly attempt: number; readonly error?: string | undefined }): boolean {
  return attempt === 1 && error?.startsWith(PREFIX) === true;
}
