// What the dashboard adds after it has changed a job that `pawl apply` manages.

export type OfManaged = { readonly managed_by?: string | undefined };

export function managedText({ managed_by: name }: OfManaged): string {
  return name === undefined ? "" : ` It is managed by pawl apply --name ${name}, which may undo this.`;
}
