// The real Docker and Podman, and how to crash them.

import type { TestContext } from "node:test";
import { connect } from "../../worker/engine-contract.ts";
import { control, dockerSocket, podmanSocket } from "../engines.ts";

export const daemons = [
  { kind: "Docker", daemon: "dockerd", socket: dockerSocket, otherSocket: podmanSocket },
  { kind: "Podman", daemon: "podman", socket: podmanSocket, otherSocket: dockerSocket },
] as const;

/** The engine is running again after the test, even if that fails. */
export function controlsOf(t: TestContext, { daemon, socket }: (typeof daemons)[number]) {
  const restart = async (): Promise<void> => {
    await control("start", daemon);
    await connect(socket.value);
  };
  t.after(restart);
  return { restart, crash: () => control("kill", daemon) };
}
