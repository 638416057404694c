// The time by which the node schedules. It is this machine's, unless the node has sent its own.

import { CLOCK_HEADER, parseClockHeader } from "../../base/clock-header.ts";
import { PawlError } from "../../base/errors.ts";
import type { Client, Transport } from "../../client/index.ts";
import type { System } from "../../system.ts";

export class NodeClock {
  private readonly system: System;
  private aheadMs = 0;

  constructor(system: System) {
    this.system = system;
  }

  watching(transport: Transport): Transport {
    const send: Transport["send"] = async (request) => {
      const response = await transport.send(request);
      const reading = parseClockHeader(response.header(CLOCK_HEADER));
      if (response.status < 300) this.aheadMs = reading === undefined ? 0 : reading.readMs - this.system.wallMs();
      return response;
    };
    return { ...transport, send };
  }

  /** Goes by the last response. */
  nowMs(): number {
    return this.system.wallMs() + this.aheadMs;
  }

  /** For a command that needs the time before its first request. That request reports any refusal. */
  async ask(client: Client): Promise<number> {
    await client.auth.me().catch((error: unknown) => {
      if (error instanceof PawlError && error.code === "unavailable") throw error;
    });
    return this.nowMs();
  }
}
