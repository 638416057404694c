// Attempts that run as Kubernetes pods, and so outlive their worker (H31).

/** `namespace` is the Kubernetes namespace. */
export type PodRef = { readonly namespace: string; readonly name: string; readonly uid: string };

/**
 * Identifies an attempt and its current owner. `adoptions` counts how often a worker has taken over the attempt. The fencing token doesn't
 * change in a takeover, so this count is what fences off the earlier workers.
 */
export type PodAttempt = { readonly sequence: number; readonly token: number; readonly adoptions: number };

/** A worker's report about an attempt's pod. `serial` increases with each report, so that a delayed report can be recognized. */
export type PodWrite = PodAttempt & { readonly serial: number; readonly pod?: PodRef | undefined; readonly waiting: string };

/** Assigns an attempt that has lost its worker to the worker with this `session`. */
export type Adoption = PodAttempt & { readonly session: number };

/** What a worker is told when it takes over an attempt. `leftMs` is the time left until the attempt times out, and can be negative. */
export type PodTakeover = {
  readonly pod: PodRef;
  readonly adoptions: number;
  readonly startAtMs: number;
  readonly leftMs: number;
  readonly isCancelled: boolean;
  /** How many secrets the pod was given. */
  readonly secrets: number;
};

/**
 * Whether a node outside the worker pool could take a run that the pool's pod template rejects. This is "certain" if such a node uses
 * Docker or Podman, which need no template.
 */
export type Alternative = "certain" | "possible";

export type PodView = PodRef & { readonly pool: string; readonly adoptions: number };

/**
 * Lists the fencing tokens whose attempts have ended. `idSpace` identifies the cluster, and survives a restore. After a restore,
 * the original cluster may still be running attempts with tokens up to `inheritedUpTo`.
 */
export type EndedTokens = {
  readonly idSpace: string;
  readonly ended: readonly string[];
  readonly inheritedUpTo?: string | undefined;
  /** Set if the cluster was restored and hasn't been resumed yet. Until then, it reports no tokens as ended. */
  readonly isOnHold?: true;
};
export type EndedQuestion = { readonly kind: "ended_tokens"; readonly tokens: readonly string[] };
export type EndedAnswer = { readonly kind: "ended_tokens" } & EndedTokens;
