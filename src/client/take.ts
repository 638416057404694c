// The shapes of an HTTP worker's call. docs/http-workers.md explains each field.

type Progress = { token: string; checkpoint?: unknown; output?: string };

export type TakeResult = Progress & {
  outcome?: "completed" | "failed" | "timeout" | "declined" | "interrupted";
  result?: unknown;
  warning?: string;
  error?: string;
  retry?: boolean;
  retry_after?: string;
  duration_ms?: number;
};

export type TakeRequest = {
  instance: string;
  types: string[];
  slots?: number;
  tags?: string[];
  namespaces?: string[];
  cpu?: number;
  memory_mb?: number;
  lost_after?: string;
  newest?: string;
  results?: TakeResult[];
  running?: (Progress & { heartbeat?: boolean })[];
  wait?: string;
  limit?: number;
  leaving?: boolean;
};

export type TakenAttempt = {
  token: string;
  type: string;
  payload: unknown;
  job_id: string;
  execution_id: string;
  attempt: number;
  scheduled_at: string;
  timeout_ms: number;
  at_most_once: boolean;
  checkpoint?: unknown;
  inputs?: Record<string, string>;
  upstream?: { job_id: string; execution_id: string | null; status: string; result?: unknown; result_omitted?: string }[];
  heartbeat_timeout_ms?: number;
  news?: { title: string; text: string };
};

export type TakeAnswer = {
  attempts: TakenAttempt[];
  newest: string;
  confirmed: string[];
  cancel: string[];
  leave: boolean;
  valid_for_ms?: number;
};
