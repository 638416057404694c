// The query for the jobs that are on hold, and its response.

export type HoldsQuery = { readonly kind: "holds"; readonly limit: number; readonly namespaces?: readonly string[] | undefined };
export type HoldsAnswer = { readonly kind: "holds"; readonly jobIds: readonly string[] };
