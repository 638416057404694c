// `pawl _simulate`: a hidden command that the Python test helper `test_pawl` starts and controls through stdin and stdout.

import type { Command } from "commander";
import type { Context } from "../context.ts";

export function addSimulate(program: Command, { io }: Context): void {
  program.command("_simulate", { hidden: true }).action(async () => {
    const { RemoteTest } = await import("../../testing/remote.ts");
    await new RemoteTest(io.input(), (line) => void io.stdout.write(line)).serve();
  });
}
