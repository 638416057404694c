import type { ChildProcess } from "node:child_process";

export function endAfter(minutes: number, runner: ChildProcess): NodeJS.Timeout;
