// The note added to a result message when the changed job is managed by `pawl apply`.

export type ManagedResult = { readonly managed_by?: string | undefined };

export function managedText({ managed_by: name }: ManagedResult): string {
  return name === undefined ? "" : ` It is managed by pawl apply --name ${name}, which may undo this.`;
}
