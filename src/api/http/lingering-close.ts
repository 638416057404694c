// Owns: the rest of an HTTP/1 request that was refused before its body was read. Closing a socket with unread data resets it, and the
// sender sees a broken pipe instead of the refusal. So the rest is read and dropped first, for a bounded time and size.

import { IncomingMessage } from "node:http";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";

/** To be called before the refusal is sent. */
export function linger(request: object, system: System): void {
  if (!(request instanceof IncomingMessage) || request.complete || request.socket.destroyed) return;
  const { socket, headers } = request;
  if (headers["content-length"] === undefined && headers["transfer-encoding"] === undefined) return;
  const maxBytes = socket.bytesRead + limits.lingerMaxBytes;
  const timer = system.after(limits.lingerMaxMs, () => socket.destroy());
  const done = (): void => {
    timer.cancel();
    socket.off("close", done);
    Reflect.deleteProperty(socket, "destroySoon");
    if (socket.writableEnded) socket.destroySoon();
  };
  // Node calls this after an answer with "Connection: close". Until the body has ended, only our half is closed.
  socket.destroySoon = (): void => void socket.end();
  socket.once("close", done);
  request.once("end", done).on("data", () => {
    if (socket.bytesRead > maxBytes) socket.destroy();
  });
  // Node drops the listeners of a body that nobody has begun to read.
  request.resume().read(0);
}
