// What the Node.js library sends over its streams, seen by a member that the test plays.

import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { WebSocketServer, type WebSocket } from "ws";
import { StandingCall } from "../../src/api/stream/requests.ts";
import { TransportError, type Transport } from "../../src/client/transport.ts";
import { bufferedResponse } from "../../src/library/node/requests.ts";
import { withStreams } from "../../src/library/node/stream.ts";
import { streamLimits } from "../../src/limits/stream.ts";
import { EXTENDED_HEADER } from "../../src/protocol/stream.ts";
import { realSystem } from "../../src/system.ts";

test("a stream of large batches isn't used again after it has left one unanswered", async (t) => {
  const member = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  member.on("headers", (headers) => void headers.push(`${EXTENDED_HEADER}: 1`));
  await once(member, "listening");
  let posts = 0;
  const http: Transport = { send: async () => (posts++, bufferedResponse(200, {}, Buffer.alloc(0), false)), close: async () => undefined };
  const transport = withStreams(http, undefined, realSystem);
  t.after(() => transport.close().then(() => member.close()));
  const server = `http://127.0.0.1:${(member.address() as AddressInfo).port}`;
  const request = { server, method: "POST", path: "/api/v1/jobs/batch", headers: {}, body: " ".repeat(streamLimits.batchMaxBytes) };
  const isStreamed = async (): Promise<boolean> => {
    const [before, stop] = [posts, new AbortController()];
    const sent = transport.send({ ...request, signal: stop.signal });
    stop.abort();
    await (posts === before ? assert.rejects(sent, TransportError) : sent);
    return posts === before;
  };
  const connected = once(member, "connection");
  for (let left = streamLimits.requestsBeforeUpgrade; left > 0; left--) await isStreamed();
  const [socket] = (await connected) as [WebSocket];
  socket.ping();
  await once(socket, "pong");
  assert.deepEqual([await isStreamed(), await isStreamed()], [true, false]);
});

test("a member keeps few bytes of parts that no route listens to", () => {
  const call = new StandingCall("1000", () => undefined);
  for (let left = streamLimits.requestsMax; left > 0; left--) call.receive(new Uint8Array(streamLimits.bodyMaxBytes));
  let bytes = 0;
  call.listen(({ length }) => (bytes += length));
  assert.equal(bytes, streamLimits.batchMaxBytes);
});
