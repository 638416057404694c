// Strips the timestamps from a pod's log, and drops what an earlier connection has delivered.
// Kubernetes resumes a log only at a whole second. Lines can share a timestamp, and stdout and stderr can be slightly out of order. So a
// new connection looks for the last delivered line, and compares times only in case that line has been rotated away.

const TIMESTAMP = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(\.\d{1,9})?(Z|[+-]\d\d:\d\d) /;
const TIMESTAMP_MAX_CHARS = 36;

export class LogCursor {
  private newestMs = 0;
  /** The timestamp of the last delivered line, and how many consecutive bytes were delivered with that timestamp. */
  private last = { stamp: "", atMs: 0, bytes: 0 };
  /** How many of `last.bytes` the current connection has yet to resend. They were already delivered, so they are skipped. */
  private repeatedBytes = 0;
  /** The start of a line whose timestamp is incomplete. */
  private head = "";
  /** The line being read. `stamp` is empty if the line is an error message from the kubelet rather than the program's output. */
  private line: { readonly stamp: string; readonly atMs: number } | undefined;

  /** Starts a new connection, and returns the time to read from. */
  reconnect(): string | undefined {
    this.head = "";
    this.line = undefined;
    this.repeatedBytes = this.last.bytes;
    return this.last.bytes === 0 ? undefined : `${new Date(this.last.atMs - 1_000).toISOString().slice(0, 19)}Z`;
  }

  /** Returns the new output in a chunk. */
  take(chunk: Buffer): Buffer {
    // Latin-1 maps each byte to one character, so output in any encoding survives.
    const pieces = (this.head + chunk.toString("latin1")).match(/[^\n]*\n|[^\n]+/g) ?? [];
    this.head = "";
    return Buffer.from(pieces.map((piece) => this.takePiece(piece)).join(""), "latin1");
  }

  private takePiece(piece: string): string {
    const endsLine = piece.endsWith("\n");
    const line = this.line ?? timestampOf(piece);
    const text = this.line === undefined ? piece.slice(line.stamp.length) : piece;
    if (this.line === undefined && line.stamp === "" && !endsLine && piece.length < TIMESTAMP_MAX_CHARS) this.head = piece;
    else this.line = endsLine ? undefined : line;
    return line.stamp === "" || text === "" ? "" : this.unseen(text, line.stamp, line.atMs);
  }

  private unseen(text: string, stamp: string, atMs: number): string {
    if (stamp !== this.last.stamp) {
      if (this.repeatedBytes > 0 && atMs <= this.newestMs) return "";
      this.repeatedBytes = 0;
      this.last = { stamp, atMs, bytes: 0 };
      this.newestMs = Math.max(this.newestMs, atMs);
    }
    const fresh = text.slice(this.repeatedBytes);
    this.repeatedBytes -= text.length - fresh.length;
    this.last.bytes += fresh.length;
    return fresh;
  }
}

function timestampOf(line: string): { readonly stamp: string; readonly atMs: number } {
  const [stamp = "", seconds, fraction = "0", zone] = TIMESTAMP.exec(line) ?? [];
  const atMs = Date.parse(`${seconds}${zone}`) + 1_000 * Number(fraction);
  return { stamp: Number.isNaN(atMs) ? "" : stamp, atMs };
}
