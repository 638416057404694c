// A NestJS 11 module that enqueues and runs jobs, and its test under Jest.

import "reflect-metadata";
import { expect, jest, test } from "@jest/globals";
import { Inject, Injectable, Module, type OnApplicationBootstrap, type OnModuleDestroy } from "@nestjs/common";
import { Test } from "@nestjs/testing";
import { connect, defineJob, type PawlConnection } from "pawl-jobs";
import { testPawl } from "pawl/testing";

const PAWL = Symbol("Pawl");
const mail = defineJob<{ to: string }>("mail", { retry: { attempts: 2 } });

@Injectable()
class Mailer {
  readonly bounced: string[] = [];

  async send(to: string): Promise<void> {
    console.log(`Sending to ${to}`);
  }
}

@Injectable()
class Signups {
  constructor(@Inject(PAWL) private readonly pawl: PawlConnection) {}

  add(userId: string, to: string) {
    return this.pawl.enqueue(mail, { to }, { key: userId, labels: { user: userId }, in: "10m" });
  }
}

@Injectable()
class MailWorker implements OnApplicationBootstrap, OnModuleDestroy {
  private readonly stop = new AbortController();
  private working?: Promise<void>;

  constructor(@Inject(PAWL) private readonly pawl: PawlConnection, private readonly mailer: Mailer) {}

  onApplicationBootstrap() {
    const job = mail.implement(({ to }) => this.mailer.send(to), { onFailure: ({ to }) => this.mailer.bounced.push(to) });
    this.working = this.pawl.work([job], { signal: this.stop.signal });
  }

  async onModuleDestroy() {
    this.stop.abort();
    await this.working;
  }
}

@Module({ providers: [{ provide: PAWL, useFactory: () => connect() }, Mailer, Signups, MailWorker] })
class MailModule {}

test("a NestJS module enqueues jobs, and runs them and their hooks with its services", async () => {
  const pawl = await testPawl({ jobs: [] });
  const app = await Test.createTestingModule({ imports: [MailModule] }).overrideProvider(PAWL).useValue(pawl).compile();
  await app.init();
  const send = jest.spyOn(app.get(Mailer), "send").mockImplementation(async (to) => {
    if (to === "bob") throw new Error("no such mailbox");
  });
  for (const [userId, to] of [["1", "ann"], ["1", "ann"], ["2", "bob"]] as const) await app.get(Signups).add(userId, to);
  await pawl.advance("9m");
  expect(send).not.toHaveBeenCalled();
  await pawl.advance("2m");
  expect(send.mock.calls.flat().sort()).toEqual(["ann", "bob", "bob"]);
  expect(app.get(Mailer).bounced).toEqual(["bob"]);
  expect(await pawl.jobs(mail).counts()).toMatchObject({ failed: 1, scheduled: 0 });
  await app.close();
  await pawl.close();
}, 60_000);
