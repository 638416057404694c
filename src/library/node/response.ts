// Parses one HTTP/1.1 response as its bytes arrive (RFC 9112). The response may come from a proxy, so all three ways to delimit a body are
// supported: Content-Length, chunked encoding, and closing the connection.

import type { TransportResponse } from "../../client/transport.ts";
import { limits } from "../../limits.ts";
import { libraryLimits } from "../../limits/library.ts";

type Stage = "head" | "body" | "chunk size" | "chunk" | "chunk end" | "trailers" | "done";

const UNTIL_CLOSE = Number.POSITIVE_INFINITY;

export class HttpResponse implements TransportResponse {
  status = 0;
  text = "";
  /** Whether the connection can carry another request. */
  keepsAlive = false;
  private stage: Stage = "head";
  private head = "";
  private lowerCaseHead = "";
  /** The bytes received so far of an incomplete header section or line. */
  private unparsed: Buffer | undefined;
  private readonly parts: Buffer[] = [];
  private receivedBytes = 0;
  /** How much of the body or chunk is still to come. */
  private leftBytes = 0;

  header(name: string): string | undefined {
    const at = this.lowerCaseHead.indexOf(`\r\n${name}:`);
    return at < 0 ? undefined : this.head.slice(at + name.length + 3, this.head.indexOf("\r\n", at + 2)).trim();
  }

  /** How long the connection may stay idle: a second less than the server's timeout, so that no request is sent just as it closes. */
  get idleMaxMs(): number {
    const seconds = /\r\nkeep-alive:.*timeout=(\d+)/.exec(this.lowerCaseHead)?.[1];
    return seconds === undefined ? Number.POSITIVE_INFINITY : (Number(seconds) - 1) * 1_000;
  }

  get body(): AsyncIterable<Uint8Array> {
    return (async function* (parts) {
      yield* parts;
    })(this.parts);
  }

  /** Returns whether the response is complete. Throws if it is malformed or too large. */
  push(piece: Buffer): boolean {
    this.receivedBytes += piece.length;
    if (this.receivedBytes > limits.clientAnswerMaxBytes) throw new Error(`the response exceeds ${limits.clientAnswerMaxBytes} bytes`);
    const bytes = this.unparsed === undefined ? piece : Buffer.concat([this.unparsed, piece]);
    this.unparsed = undefined;
    let at = 0;
    while (this.stage !== "done" && at < bytes.length) at = this.leftBytes > 0 ? this.readData(bytes, at) : this.readLine(bytes, at);
    // Don't reuse the connection if there are extra bytes, because they would be mistaken for the next response.
    if (at < bytes.length) this.keepsAlive = false;
    return this.stage === "done";
  }

  /** Called when the server closes the connection. Returns whether that completes the response. */
  end(): boolean {
    if (this.leftBytes === UNTIL_CLOSE) this.finish();
    return this.stage === "done";
  }

  private finish(): void {
    this.stage = "done";
    this.text = (this.parts.length === 1 ? (this.parts[0] as Buffer) : Buffer.concat(this.parts)).toString();
  }

  private readData(bytes: Buffer, at: number): number {
    const end = Math.min(bytes.length, at + this.leftBytes);
    this.parts.push(bytes.subarray(at, end));
    this.leftBytes -= end - at;
    if (this.leftBytes > 0) return end;
    if (this.stage === "chunk") this.stage = "chunk end";
    else this.finish();
    return end;
  }

  /** Reads one line of chunk framing, or the status line and all headers at once. Returns the offset at which to continue. */
  private readLine(bytes: Buffer, at: number): number {
    const terminator = this.stage === "head" ? "\r\n\r\n" : "\r\n";
    const end = bytes.indexOf(terminator, at, "latin1");
    if ((end < 0 ? bytes.length : end) - at > libraryLimits.responseHeadMaxBytes) throw malformed("headers");
    if (end < 0) {
      this.unparsed = bytes.subarray(at);
      return bytes.length;
    }
    if (this.stage === "head") this.parseHead(bytes.toString("latin1", at, end + 2));
    else this.parseChunkLine(bytes.toString("latin1", at, end));
    return end + terminator.length;
  }

  private parseHead(head: string): void {
    if (!/^HTTP\/1\.[01] [1-5]\d\d\s/.test(head)) throw malformed("status line");
    this.status = Number(head.slice(9, 12));
    // Skip an informational (1xx) response. The final response follows it.
    if (this.status < 200) return;
    this.head = head;
    this.lowerCaseHead = head.toLowerCase();
    this.keepsAlive = head.startsWith("HTTP/1.1") && !/\r\nconnection:.*close/.test(this.lowerCaseHead);
    if (this.status === 204 || this.status === 304) return this.finish();
    const encoding = this.header("transfer-encoding");
    if (encoding === undefined) return this.expectBody(this.header("content-length"));
    if (encoding.toLowerCase() !== "chunked") throw malformed("Transfer-Encoding");
    this.stage = "chunk size";
  }

  private expectBody(length: string | undefined): void {
    if (length !== undefined && !/^\d{1,15}$/.test(length)) throw malformed("Content-Length");
    this.stage = "body";
    this.leftBytes = length === undefined ? UNTIL_CLOSE : Number(length);
    if (length === undefined) this.keepsAlive = false;
    if (this.leftBytes === 0) this.finish();
  }

  private parseChunkLine(line: string): void {
    if (this.stage === "chunk size") {
      if (!/^[\da-f]{1,12}\s*(?:;|$)/i.test(line)) throw malformed("chunk size");
      this.leftBytes = Number.parseInt(line, 16);
      this.stage = this.leftBytes === 0 ? "trailers" : "chunk";
    } else if (this.stage === "chunk end") {
      if (line !== "") throw malformed("chunk");
      this.stage = "chunk size";
    } else if (line === "") this.finish();
  }
}

function malformed(what: string): Error {
  return new Error(`can't read the response's ${what}; is this a Pawl server?`);
}
