// Owns: this node's certificates while it runs: files that were replaced are taken over, and what expires soon is told each day.
// (C1) The three files are taken over together, once they fit each other and this node. Until then those from before stay in use; what does
//      not fit for a while is told once.

import { dirname } from "node:path";
import { PawlError } from "../base/errors.ts";
import type { CertificateEnd } from "../jobs/views.ts";
import { limits } from "../limits.ts";
import { checkCertificates, type CertificateTerm } from "../net/certificatecheck.ts";
import { loadTls, type TlsMaterial } from "../net/certificates.ts";
import { unusedCertificateWarning } from "../net/unusedcertificates.ts";
import type { System, Timer } from "../system.ts";

type Log = { info(message: string): void; warn(message: string): void };

/** What counts here of a node's settings. */
type Settings = {
  readonly tls?: { readonly ca: string } | undefined;
  readonly cluster: { readonly name: string };
  readonly node: { readonly id: string };
};

type Unfit = { readonly why: string; readonly sinceMs: number; isTold: boolean };

export class CertificateWatch {
  /** The warning about a newer certificate in the wrong place, while there is one. */
  unused: string | undefined;
  private readonly settings: Settings;
  private readonly directory: string | undefined;
  private readonly system: System;
  private readonly log: Log;
  private used: TlsMaterial | undefined;
  private term: CertificateTerm | undefined;
  private unfit: Unfit | undefined;
  private readonly timers = new Map<"day" | "look", Timer>();

  /** Throws PawlError("config") when the files that are there cannot work. */
  constructor(settings: Settings, system: System, log: Log) {
    this.settings = settings;
    this.directory = settings.tls && dirname(settings.tls.ca);
    this.system = system;
    this.log = log;
    if (this.directory === undefined) return;
    this.used = loadTls(this.directory);
    if (this.used !== undefined) this.term = this.termOf(this.directory, this.used);
    this.tellDaily();
  }

  /** Which certificate ends first; undefined without TLS. */
  get end(): CertificateEnd | undefined {
    return this.term && { file: this.term.file, expiresAtMs: this.term.expiresAtMs };
  }

  private termOf(directory: string, tls: TlsMaterial): CertificateTerm {
    const { cluster, node } = this.settings;
    return checkCertificates(directory, tls, { cluster: cluster.name, node: node.id }, this.system.wallMs());
  }

  private tellDaily(): void {
    if (this.directory === undefined || this.used === undefined) return;
    try {
      const { warning } = this.termOf(this.directory, this.used);
      if (warning !== undefined) this.log.warn(warning);
    } catch (error) {
      this.log.warn(messageOf(error)); // expired while it runs
    }
    if (this.unused !== undefined) this.log.warn(this.unused);
    this.timers.set(
      "day",
      this.system.after(limits.certificateCheckMs, () => this.tellDaily()),
    );
  }

  /** From now on `replaced` is told of each set of files that takes the place of another one. */
  begin(replaced: (tls: TlsMaterial, end: CertificateEnd) => void): void {
    const { directory } = this;
    if (directory === undefined) return;
    const look = (): void => {
      this.look(directory, replaced);
      const unused = unusedCertificateWarning(directory, this.settings.node.id);
      if (unused !== undefined && unused !== this.unused) this.log.warn(unused);
      this.unused = unused;
      this.timers.set("look", this.system.after(limits.certificateLookMs, look));
    };
    look();
  }

  private look(directory: string, replaced: (tls: TlsMaterial, end: CertificateEnd) => void): void {
    try {
      const found = loadTls(directory);
      if (found === undefined) throw new PawlError("config", `${directory} is empty`);
      const { used } = this;
      if (used?.ca !== found.ca || used.cert !== found.cert || used.key !== found.key) {
        const { file, expiresAtMs } = (this.term = this.termOf(directory, found));
        this.used = found;
        this.log.info(`loaded new certificates from ${directory}`);
        replaced(found, { file, expiresAtMs });
      }
      this.unfit = undefined;
    } catch (error) {
      this.note(messageOf(error));
    }
  }

  /** (C1) */
  private note(why: string): void {
    const nowMs = this.system.monotonicMs();
    if (this.unfit?.why !== why) this.unfit = { why, sinceMs: nowMs, isTold: false };
    if (this.unfit.isTold || nowMs - this.unfit.sinceMs < limits.certificateUnfitMs) return;
    this.unfit.isTold = true;
    this.log.warn(`${why}; the previous certificates stay in use until this node restarts`);
  }

  stop(): void {
    for (const timer of this.timers.values()) timer.cancel();
  }
}

/** Anything else is a bug. */
function messageOf(error: unknown): string {
  if (error instanceof PawlError) return error.message;
  throw error;
}
