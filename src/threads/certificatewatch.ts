// Reloads this node's certificates when the files change, and warns daily if a certificate expires soon.
// (C1) The CA, certificate and key files are loaded together, and only when they match each other and belong to this node. Until then, the
//      old certificates stay in use. A mismatch that persists is logged once.

import { dirname } from "node:path";
import { PawlError } from "../base/errors.ts";
import type { CertificateEnd } from "../jobs/views.ts";
import { limits } from "../limits.ts";
import { checkCertificates, type CertificateTerm, type CertificateSettings } from "../net/certificatecheck.ts";
import { loadTls, type TlsMaterial } from "../net/certificates.ts";
import { unusedCertificateWarning } from "../net/certificatefolder.ts";
import type { System, Timer } from "../system.ts";

type Log = { info(message: string): void; warn(message: string): void };

type LoadProblem = { readonly why: string; readonly sinceMs: number; isTold: boolean };

export class CertificateWatch {
  /** The warning to show while a newer certificate is going unused because it was put in the wrong place. */
  unused: string | undefined;
  private readonly settings: CertificateSettings;
  private readonly directory: string | undefined;
  private readonly system: System;
  private readonly log: Log;
  private used: TlsMaterial | undefined;
  private term: CertificateTerm | undefined;
  private unfit: LoadProblem | undefined;
  private readonly timers = new Map<"day" | "look", Timer>();

  /** Throws PawlError("config") if the existing files are unusable. */
  constructor(settings: CertificateSettings, system: System, log: Log, isAlone = false) {
    this.settings = settings;
    this.directory = settings.tls && dirname(settings.tls.ca);
    this.system = system;
    this.log = log;
    if (this.directory === undefined) return;
    this.used = loadTls(this.directory);
    if (this.used !== undefined) this.term = this.termOf(this.directory, this.used, isAlone);
    this.tellDaily();
  }

  /** The certificate that expires first. Undefined without TLS. */
  get end(): CertificateEnd | undefined {
    return this.term && { file: this.term.file, expiresAtMs: this.term.expiresAtMs };
  }

  private termOf(directory: string, tls: TlsMaterial, isAlone = false): CertificateTerm {
    const { cluster, node } = this.settings;
    return checkCertificates(directory, tls, { cluster: cluster.name, node: node.id, isAlone }, this.system.wallMs());
  }

  private tellDaily(): void {
    if (this.directory === undefined || this.used === undefined) return;
    try {
      const { warning } = this.termOf(this.directory, this.used);
      if (warning !== undefined) this.log.warn(warning);
    } catch (error) {
      this.log.warn(messageOf(error)); // The certificate has expired.
    }
    if (this.unused !== undefined) this.log.warn(this.unused);
    this.timers.set(
      "day",
      this.system.after(limits.certificateCheckMs, () => this.tellDaily()),
    );
    // A start that fails early doesn't stop this watch.
    this.timers.get("day")?.unref?.();
  }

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

  /** Logs a problem once, if it persists (C1). */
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

/** Returns a PawlError's message. Any other error indicates a bug and is rethrown. */
function messageOf(error: unknown): string {
  if (error instanceof PawlError) return error.message;
  throw error;
}
