// How a worker uses the members that it remembers from before a restart.

import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { MembersFile } from "../../src/config/members-file.ts";
import { limits } from "../../src/limits.ts";
import { MemberConnection } from "../../src/worker/remote/connection.ts";
import { temporaryFolder } from "../support/processes.ts";
import { TestSystem } from "./fixtures.ts";

const ignore = (): void => undefined;

class Dialer {
  readonly dialed: string[] = [];
  readonly failures: string[] = [];
  readonly connection: MemberConnection;
  isPawls = true;
  private readonly system = Object.assign(new TestSystem(), { random: () => 0.9 });
  private socket = new EventEmitter();

  constructor(servers: readonly string[], remembered: readonly string[]) {
    this.connection = new MemberConnection(
      {
        servers,
        remembered,
        token: () => "",
        ca: undefined,
        system: this.system,
        dial: ({ host }) => {
          this.dialed.push(host);
          this.socket = new EventEmitter();
          return Object.assign(this.socket, { readyState: 1, send: ignore, ping: ignore, close: ignore, terminate: ignore });
        },
      },
      { connected: ignore, warn: ignore, disconnected: ignore, received: ignore, failed: ({ code }) => void this.failures.push(code) },
    );
    this.connection.connect();
  }

  refuse(...statuses: readonly number[]): void {
    const { isPawls } = this;
    for (const statusCode of statuses) {
      const response = Object.assign(new EventEmitter(), { statusCode });
      this.socket.emit("unexpected-response", {}, response);
      if (isPawls) response.emit("data", Buffer.from('{"type":"urn:pawl:problem:any"}'));
      response.emit("end");
      const { length } = this.dialed;
      for (let ms = 0; ms < 2 * limits.workerReconnectMaxMs && this.dialed.length === length; ms++) this.system.advance(1);
    }
  }
}

test("every configured server is tried before a remembered one", () => {
  const dialer = new Dialer(["https://a", "https://b"], ["https://a", "https://c", "https://d"]);
  dialer.refuse(503, 503);
  assert.deepEqual(dialer.dialed, ["b", "a", "d"]);
});

test("a configured server can reject a worker permanently, but a remembered one can't", () => {
  const dialer = new Dialer(["https://a"], ["https://old"]);
  dialer.refuse(503, 401, 403);
  assert.deepEqual(dialer.dialed, ["a", "old", "a"]);
  assert.deepEqual(dialer.failures, ["forbidden"]);
});

test("a proxy's refusal ends no worker", () => {
  const dialer = new Dialer(["https://a"], []);
  dialer.isPawls = false;
  dialer.refuse(401, 403);
  assert.deepEqual([dialer.dialed, dialer.failures], [["a", "a", "a"], []]);
});

test("a configured server's list replaces the remembered members, even if it is empty", () => {
  for (const members of [["new"], []]) {
    const dialer = new Dialer(["https://a"], ["https://old"]);
    dialer.connection.learn(members);
    dialer.refuse(503, 503, 503);
    assert.deepEqual(new Set(dialer.dialed), new Set(["a", ...members]));
  }
});

test("the file counts only for the same servers, and damage is harmless", (t) => {
  const path = join(temporaryFolder(t), "members.json");
  const file = new MembersFile(path, ["https://a"], assert.fail);
  const unusable = JSON.stringify({ join: "https://a", members: [1, null, "b", "http://10.0.0.2"] });
  for (const text of ["", "null", "\0\0", '{"join":"https://a","mem', '{"join":"https://a","members":1}', unusable]) {
    writeFileSync(path, text);
    assert.deepEqual(file.read(), [], text);
    file.write(["https://b"]);
    assert.deepEqual(file.read(), ["https://b"]);
  }
  assert.deepEqual(new MembersFile(path, ["https://other"], assert.fail).read(), []);
  const warnings: string[] = [];
  new MembersFile(join(path, "below"), [], (text) => void warnings.push(text)).write(["https://b"]);
  assert.match(warnings.join(), /^can't save the members' addresses.*ENOTDIR/);
});
