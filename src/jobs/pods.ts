// Attempts that run as Kubernetes pods, and so outlive their worker (H31).

export const PODS_VERSION = 4;

export const PODS_PENDING = {
  code: "upgrade_pending",
  text: "Kubernetes workers can't connect until every member runs the same newer version of Pawl",
} as const;

/** `namespace` is the Kubernetes namespace. */
export type PodRef = { readonly namespace: string; readonly name: string; readonly uid: string };

/** `adoptions` counts the takeovers. It fences the attempt's earlier workers, which have the same token. */
export type PodAttempt = { readonly sequence: number; readonly token: number; readonly adoptions: number };

/** What a worker reports about its attempt. `serial` orders its writes. */
export type PodWrite = PodAttempt & { readonly serial: number; readonly pod?: PodRef | undefined; readonly waiting: string };

/** Gives an attempt that has no worker to this session. */
export type Adoption = PodAttempt & { readonly session: number };

/** What a worker learns about an attempt that it takes over. `leftMs` is the rest of the timeout, and can be negative. */
export type PodTakeover = {
  readonly pod: PodRef;
  readonly adoptions: number;
  readonly startAtMs: number;
  readonly leftMs: number;
  readonly isCancelled: boolean;
  /** How many secrets the pod was given. */
  readonly secrets: number;
};

/** Whether a node outside the pool would take a run that a template refuses. Docker and Podman need none, so they are "certain". */
export type Alternative = "certain" | "possible";

export type PodView = PodRef & { readonly pool: string; readonly adoptions: number };

/** `idSpace` names the cluster, and survives a restore. After one, the original may still run tokens up to `inheritedUpTo`. */
export type EndedTokens = {
  readonly idSpace: string;
  readonly ended: readonly string[];
  readonly inheritedUpTo?: string | undefined;
  /** A restored cluster doesn't say which tokens have ended until it is resumed. */
  readonly isOnHold?: true;
};
export type EndedQuestion = { readonly kind: "ended_tokens"; readonly tokens: readonly string[] };
export type EndedAnswer = { readonly kind: "ended_tokens" } & EndedTokens;
