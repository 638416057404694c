// Collects what the core has to say to callers and workers, so that it leaves for the main thread as one message: after entries have been
// applied, or else at the end of the turn.

import type { CallReply } from "../worker/remote/calls.ts";
import { packReplies } from "./workers/call-replies.ts";
import { isAllNew } from "./packed-changes.ts";
import type { ChangeOutcome, CoreToFace } from "./port.ts";

export class PendingReplies {
  private readonly post: (message: CoreToFace) => void;
  private outcomes: ChangeOutcome[] = [];
  private allNew: number[] = [];
  private replies: CallReply[] = [];

  constructor(post: (message: CoreToFace) => void) {
    this.post = post;
  }

  addOutcome(outcome: ChangeOutcome): void {
    this.schedule();
    if (outcome.reply !== undefined && isAllNew(outcome.reply)) this.allNew.push(outcome.id, outcome.reply.index);
    else this.outcomes.push(outcome);
  }

  addReply(reply: CallReply): void {
    this.schedule();
    this.replies.push(reply);
  }

  private schedule(): void {
    if (this.isEmpty) queueMicrotask(() => this.send());
  }

  private get isEmpty(): boolean {
    return this.outcomes.length + this.allNew.length + this.replies.length === 0;
  }

  send(): void {
    if (this.isEmpty) return;
    const { outcomes, allNew } = this;
    const replies = packReplies(this.replies);
    this.outcomes = [];
    this.allNew = [];
    this.replies = [];
    this.post(outcomes.length === 0 ? { kind: "changed", allNew, replies } : { kind: "changed", allNew, replies, outcomes });
  }
}
