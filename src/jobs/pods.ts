// Attempts that run as Kubernetes pods, and so outlive their worker (H31).

/** `namespace` is the Kubernetes namespace. */
export type PodRef = { readonly namespace: string; readonly name: string; readonly uid: string };
