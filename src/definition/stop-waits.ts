// Explains why a run that is paused, or is about to be paused or cancelled, doesn't start (H22h).

type Wait = { readonly reason: "paused"; readonly text: string };
type Stopping = { readonly number: number; readonly action: string; readonly by: { readonly principal: string } };

export const JOB_PAUSED: Wait = { reason: "paused", text: "its job is paused" };

export function operationWait({ number, action, by }: Stopping): Wait {
  return { reason: "paused", text: `operation ${number}, which ${by.principal} began, is about to ${action} it` };
}

/** The number of the operation in such a text. */
export function operationIn(text: string): string | undefined {
  return /^operation (\d+), /.exec(text)?.[1];
}
