// The note printed after a command changes a job that `pawl apply` manages.

export function managedNote({ managed_by: name, status }: { readonly managed_by: unknown; readonly status?: unknown }): string {
  const isPause = status === "paused" || status === "resumed";
  const then = isPause ? "undoes this only if the job's file sets `paused`" : "undoes this, unless you change the files too";
  return `\`pawl apply --name ${String(name)}\` manages this job. The next apply ${then}`;
}
