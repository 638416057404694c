// Collects what the core has to say to callers and workers, so that it leaves for the main thread as one message: after entries have been
// applied, or else at the end of the turn.

import type { CallReply } from "../worker/remote/calls.ts";
import { packReplies } from "./workers/call-replies.ts";
import type { ChangeOutcome, CoreToFace } from "./port.ts";

export class PendingReplies {
  private readonly post: (message: CoreToFace) => void;
  private outcomes: ChangeOutcome[] = [];
  private replies: CallReply[] = [];

  constructor(post: (message: CoreToFace) => void) {
    this.post = post;
  }

  addOutcome(outcome: ChangeOutcome): void {
    this.schedule();
    this.outcomes.push(outcome);
  }

  addReply(reply: CallReply): void {
    this.schedule();
    this.replies.push(reply);
  }

  private schedule(): void {
    if (this.outcomes.length + this.replies.length === 0) queueMicrotask(() => this.send());
  }

  send(): void {
    const { outcomes, replies } = this;
    if (outcomes.length + replies.length === 0) return;
    [this.outcomes, this.replies] = [[], []];
    this.post({ kind: "changed", outcomes, replies: packReplies(replies) });
  }
}
