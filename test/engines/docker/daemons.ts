// Lists the real Docker and Podman daemons that the tests use, and provides helpers to crash and restart them.

import type { TestContext } from "node:test";
import { connect } from "../../worker/engine-contract.ts";
import { control, dockerSocket, podmanSocket } from "../engines.ts";

export const daemons = [
  { kind: "Docker", daemon: "dockerd", socket: dockerSocket, otherSocket: podmanSocket },
  { kind: "Podman", daemon: "podman", socket: podmanSocket, otherSocket: dockerSocket },
] as const;

/** Returns functions that crash and restart the engine. The engine is also started after the test, even if the test fails. */
export function controlsOf(t: TestContext, { daemon, socket }: (typeof daemons)[number]) {
  const restart = async (): Promise<void> => {
    await control("start", daemon);
    await connect(socket.value);
  };
  t.after(restart);
  return { restart, crash: () => control("kill", daemon) };
}
