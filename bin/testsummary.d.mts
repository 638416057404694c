export function summarize(
  output: string,
  exitCode: number | null,
  isCi: boolean,
): { passed: number; failed: number; skipped: number; details: string[] };
