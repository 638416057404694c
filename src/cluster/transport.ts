// Owns: how a replica sends to the others. src/net does it for real nodes, the simulator for simulated ones.

export interface PeerTransport {
  /** False when the frame was dropped: not connected, or too much is waiting. */
  send(to: string, lane: "control" | "bulk" | "snapshot", message: readonly unknown[]): boolean;
}
