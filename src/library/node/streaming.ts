// Sends a busy caller's requests over a stream. Any request can go over HTTP instead, and does until the stream is open.

import type { Transport, TransportRequest } from "../../client/transport.ts";
import { streamLimits } from "../../limits/stream.ts";
import { mayUseStream } from "../../protocol/stream.ts";
import type { System } from "../../system.ts";
import { MemberStream } from "./stream.ts";

type Member = { stream: MemberStream | undefined; requests: number; refusedAtMs: number };

export function withStreams(http: Transport, ca: string | undefined, system: System): Transport {
  const members = new Map<string, Member>();
  const retired = new Set<MemberStream>();
  const streamFor = ({ server, headers: { authorization = "" } }: TransportRequest): MemberStream | undefined => {
    const member = members.get(server) ?? { stream: undefined, requests: 0, refusedAtMs: Number.NEGATIVE_INFINITY };
    members.set(server, member);
    const { stream } = member;
    if (stream?.state === "opening" || (stream?.state === "open" && stream.options.authorization === authorization)) return stream;
    if (stream !== undefined) {
      if (stream.state === "refused") member.refusedAtMs = system.monotonicMs();
      for (const each of retired) if (each.isClosed) retired.delete(each);
      retired.add(stream);
      stream.retire();
      [member.stream, member.requests] = [undefined, 0];
    }
    const mayUpgrade = system.monotonicMs() - member.refusedAtMs >= streamLimits.upgradePauseMs;
    if (++member.requests >= streamLimits.requestsBeforeUpgrade && mayUpgrade) {
      member.stream = new MemberStream({ server, authorization, ca }, system);
    }
    return undefined;
  };
  return {
    send(request) {
      const stream = fitsStream(request) ? streamFor(request) : undefined;
      return stream?.hasRoom === true ? stream.send(request) : http.send(request);
    },
    close() {
      for (const stream of [...retired, ...[...members.values()].map((member) => member.stream)]) stream?.close();
      return http.close();
    },
  };
}

function fitsStream({ method, path, body = "", signal }: TransportRequest): boolean {
  return method === "POST" && signal?.aborted !== true && mayUseStream(path) && Buffer.byteLength(body) <= streamLimits.bodyMaxBytes;
}
