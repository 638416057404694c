// Tests email jobs against a real local SMTP server: the delivered messages, and the errors when delivery fails.

import assert from "node:assert/strict";
import dns from "node:dns";
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import type { AddressInfo } from "node:net";
import { text as textOf } from "node:stream/consumers";
import { after, test } from "node:test";
import { testCertificate } from "../support/certificate.ts";
import { SMTPServer, type SMTPServerOptions } from "smtp-server";
import type { News } from "../../src/jobs/about.ts";
import type { RunContext } from "../../src/worker/executor.ts";
import { emailExecutor, greetingName, requiresTls, type EmailOptions } from "../../src/worker/email.ts";
import { AccessTokens } from "../../src/worker/email/oauth.ts";
import { TestSystem, contextOf } from "./fixtures.ts";

type ReceivedEmail = { readonly from: string; readonly to: readonly string[]; readonly lines: readonly string[] };

const host = "127.0.0.1";
const from = { name: "Pawl", address: "pawl@example.com" };
const cleanups: (() => void)[] = [];
after(() => cleanups.forEach((close) => close()));

const { key, cert } = await testCertificate("localhost", [host]);

const nobody = Object.assign(new Error("nobody here"), { responseCode: 550 });

/** Starts a server that supports TLS, accepts the password "right", and rejects gone@example.com. */
async function mailServer(options: SMTPServerOptions = {}) {
  const arrived: ReceivedEmail[] = [];
  const server = new SMTPServer({
    key,
    cert,
    authOptional: true,
    allowInsecureAuth: true,
    logger: false,
    disableReverseLookup: true,
    onAuth: ({ password }, _, done) => (password === "right" ? done(null, { user: 1 }) : done(new Error("no such login"))),
    onRcptTo: ({ address }, _, done) => done(address.startsWith("gone") ? nobody : null),
    onData(stream, { envelope }, done) {
      let text = "";
      stream
        .setEncoding("utf8")
        .on("data", (part: string) => (text += part))
        .on("end", () => {
          const sender = envelope.mailFrom === false ? "" : envelope.mailFrom.address;
          arrived.push({ from: sender, to: envelope.rcptTo.map(({ address }) => address), lines: text.trimEnd().split("\r\n") });
          done();
        });
    },
    ...options,
  });
  server.on("error", () => undefined);
  await new Promise<void>((resolve) => void server.listen(0, host, resolve));
  cleanups.push(() => server.close());
  return { arrived, port: (server.server.address() as AddressInfo).port };
}

function mailer(port: number, server: Partial<EmailOptions["server"]> = {}, ca?: string) {
  return emailExecutor({ server: { host, port, isSecure: false, tls: "never", ...server }, from, ca });
}

async function send(executor: ReturnType<typeof mailer>, payload: unknown, overrides: Partial<RunContext> = {}) {
  const { context, text } = contextOf(payload, overrides);
  const outcome = await executor.run(context);
  return { error: outcome.ok ? undefined : outcome.error, response: text("response") };
}

function headerOf({ lines }: ReceivedEmail, name: string): string | undefined {
  return lines.find((line) => line.startsWith(`${name}: `))?.slice(name.length + 2);
}

test("a message arrives with sender, recipients, subject and text, each attempt under the same id", async () => {
  const { arrived, port } = await mailServer();
  const payload = { to: ["Ops <ops@example.com>", "dba@example.com"], subject: "Nightly <b>", text: "done\n.\nFrom here\n" };
  for (const attempt of [1, 2]) assert.equal((await send(mailer(port), payload, { attempt })).error, undefined);
  const [first, second] = arrived as [ReceivedEmail, ReceivedEmail];
  assert.deepEqual([first.from, first.to], ["pawl@example.com", ["ops@example.com", "dba@example.com"]]);
  assert.deepEqual(
    ["From", "To", "Subject", "Auto-Submitted"].map((name) => headerOf(first, name)),
    ["Pawl <pawl@example.com>", "Ops <ops@example.com>, dba@example.com", "Nightly <b>", "auto-generated"],
  );
  assert.deepEqual(first.lines.slice(-3), ["done", ".", "From here"]);
  assert.deepEqual([headerOf(first, "Message-ID"), headerOf(second, "Message-ID")], Array(2).fill("<space-1z@example.com>"));
});

test("subject and text default to the alert, the upstream runs or the scheduled time", async () => {
  const { arrived, port } = await mailServer();
  const to = "ops@example.com";
  const news: News = { events: [{ event: "failed", atMs: 0, jobId: "load", text: "bad\r\nBcc: all@example.com\r\n\r\nx" }], more: 0 };
  const upstream = [
    { jobId: "extract", status: "completed" },
    { jobId: "clean", status: "failed" },
  ];
  const executor = mailer(port);
  await send(executor, { to }, { news });
  await send(executor, { to, subject: "Pawl: {{text}}" }, { news });
  await send(executor, { to }, { upstream });
  await send(executor, { to });
  const details = "load failed at 1970-01-01 00:00:00 UTC: bad Bcc: all@example.com x";
  assert.deepEqual(
    arrived.map((each) => [headerOf(each, "Subject"), ...each.lines.slice(each.lines.indexOf("") + 1)]),
    [
      ["load failed", details],
      ["Pawl: load failed at 1970-01-01T00:00:00.000Z: bad Bcc:", details],
      ["extract completed, and 1 more", "extract completed", "clean failed"],
      ["job-a, due at 2026-11-21T09:30:00.000Z", "job-a, due at 2026-11-21T09:30:00.000Z"],
    ],
  );
  assert.deepEqual(
    arrived.map((each) => each.to),
    Array(4).fill([to]),
  );
});

test("implicit TLS and STARTTLS work, and need a trusted CA", async () => {
  const secure = await mailServer({ secure: true });
  const offering = await mailServer();
  const to = { to: "ops@example.com" };
  assert.equal((await send(mailer(secure.port, { isSecure: true, tls: "offered" }, cert), to)).error, undefined);
  const login = { user: "pawl", password: "right" };
  assert.equal((await send(mailer(offering.port, { tls: "required", login }, cert), to)).error, undefined);
  const unknown = await send(mailer(offering.port, { tls: "offered" }), to);
  assert.match(unknown.error ?? "", new RegExp(`^127\\.0\\.0\\.1:${offering.port}: the target's certificate .* set http\\.ca_file`));
  const early = await send(mailer(offering.port, { isSecure: true, tls: "offered" }), to);
  assert.match(early.error ?? "", /TLS handshake failed; smtps:\/\/ is for servers that use implicit TLS/);
  const plain = await mailServer({ disabledCommands: ["STARTTLS"] });
  const none = await send(mailer(plain.port, { tls: "required" }), to);
  assert.match(none.error ?? "", /TLS handshake failed; if the server doesn't support TLS/);
});

test("a rejection gives the reason, and names the setting or field", async () => {
  const { arrived, port } = await mailServer();
  const to = "ops@example.com";
  const place = `${host}:${port}`;
  const wrong = await send(mailer(port, { login: { user: "pawl", password: "wrong" } }), { to });
  assert.equal(wrong.error, `${place}: the server rejected the login: check the user and password in email.url ("535 no such login")`);
  const all = await send(mailer(port), { to: "gone@example.com" });
  assert.equal(all.error, `${place}: the server rejected the recipients in payload.to ("550 nobody here")`);
  const some = await send(mailer(port), { to: `${to}, gone@example.com` });
  const partly = "the message was accepted for 1 of 2 recipients";
  assert.equal(some.error, `${place}: ${partly}; the server rejected gone@example.com ("550 nobody here")`);
  assert.match(some.response, /^250 .*\ngone@example\.com: 550 nobody here\n$/);
  assert.deepEqual(
    arrived.map((each) => each.to),
    [[to]],
  );
  const strict = await mailServer({ onMailFrom: (_, __, done) => done(new Error("not you")) });
  assert.match((await send(mailer(strict.port), { to })).error ?? "", /rejected the sender: check email\.from \("550 not you"\)$/);
  const free = net.createServer().listen(0, host);
  await new Promise((resolve) => free.once("listening", resolve));
  const gone = (free.address() as AddressInfo).port;
  await new Promise((resolve) => free.close(resolve));
  assert.equal((await send(mailer(gone), { to })).error, `${host}:${gone}: connection refused (ECONNREFUSED)`);
});

test("a refusal is blamed on its true cause, whichever command it answers", async () => {
  let refusal = nobody;
  const refuse = (_address: unknown, _session: unknown, done: (error: Error) => void): void => done(refusal);
  const [atSender, atRecipient] = await Promise.all([mailServer({ onMailFrom: refuse }), mailServer({ onRcptTo: refuse })]);
  const cases: readonly (readonly [code: number, reply: string, words: RegExp])[] = [
    [530, "5.7.0 Authentication required", /requires a login: add a user and password to email\.url/],
    [530, "5.7.0 Must issue a STARTTLS command first", /requires TLS/],
    [554, "5.7.1 Relay access denied", /doesn't relay email for this node/],
    [451, "4.3.0 Try again later", /can't accept the message right now/],
  ];
  for (const [responseCode, reply, words] of cases) {
    refusal = Object.assign(new Error(reply), { responseCode });
    const sent = await Promise.all([atSender, atRecipient].map(({ port }) => send(mailer(port), { to: "ops@example.com" })));
    for (const { error = "" } of sent) assert.match(error, words);
  }
});

test("the greeting has a real domain, or the name that the URL gives", async () => {
  const hosts = ["3f2a9c", "10.0.0.1", "localhost.localdomain", "Annas-Mac.local", "node-a.example.org"];
  assert.deepEqual(
    hosts.map((name) => greetingName(name, from)),
    [...Array<string>(4).fill("example.com"), "node-a.example.org"],
  );
  assert.equal(greetingName("box", { name: "", address: "a@bücher.example" }), "xn--bcher-kva.example");
  const names: string[] = [];
  const { port } = await mailServer({ onMailFrom: (_, session, done) => done(void names.push(session.hostNameAppearsAs)) });
  for (const server of [{}, { name: "pawl.example.net" }]) await send(mailer(port, server), { to: "ops@example.com" });
  assert.match(names.join(" "), /^[a-z0-9-]+\.\S+ pawl\.example\.net$/);
  const relay = net
    .createServer((socket) => {
      socket.on("data", () => socket.end("421 4.7.0 Try again later, closing connection. (EHLO)\r\n")).write("220 ready\r\n");
    })
    .listen(0, host);
  cleanups.push(() => relay.close());
  await once(relay, "listening");
  const { error = "" } = await send(mailer((relay.address() as AddressInfo).port), { to: "ops@example.com" });
  assert.match(error, /rejected this node's greeting: .*\?name=/);
});

test("a login needs TLS beyond this machine, unless the URL says never", async () => {
  const needs = (name: string, tls: string, hasLogin = true): boolean => requiresTls({ host: name, tls }, hasLogin);
  assert.deepEqual([needs("example.com", "offered"), needs("10.0.0.1", "offered"), needs(host, "required", false)], [true, true, true]);
  assert.deepEqual([needs(host, "offered"), needs("10.0.0.1", "never"), needs("10.0.0.1", "offered", false)], [false, false, false]);
  const { port } = await mailServer({ disabledCommands: ["STARTTLS"], onAuth: () => assert.fail("the password was sent") });
  const { error = "" } = await send(mailer(port, { tls: "required", login: { user: "pawl", password: "right" } }), { to: "a@example.com" });
  assert.match(error, /the login wasn't sent: .* set \?tls=never in email\.url/);
});

test("the refusals of Microsoft 365 and Gmail get their own advice, and no reply shows the password", async () => {
  const cases: readonly (readonly [code: number, reply: string, words: RegExp])[] = [
    [535, "5.7.139 Authentication unsuccessful, basic authentication is disabled.", /doesn't accept passwords/],
    [550, "5.7.30 Basic authentication is not supported for Client Submission.", /doesn't accept passwords/],
    [535, "5.7.139 Authentication unsuccessful, SmtpClientAuthentication is disabled for the Tenant.", /turn on Authenticated SMTP/],
    [535, "5.7.139 Authentication unsuccessful, the user credentials were incorrect.", /check the user and password/],
    [534, "5.7.9 Application-specific password required.", /takes an app password/],
    [500, `what is ${btoa("\0pawl\0hunter2-hunter2")} or hunter2-hunter2?`, /what is \w{0,9}\[secret login\]\S{0,3} or \[secret login\]/],
  ];
  await Promise.all(
    cases.map(async ([responseCode, reply, words]) => {
      const { port } = await mailServer({ onAuth: (_, __, done) => done(Object.assign(new Error(reply), { responseCode })) });
      const { error = "" } = await send(mailer(port, { login: { user: "pawl", password: "hunter2-hunter2" } }), { to: "ops@example.com" });
      assert.match(error, words);
    }),
  );
});

/** Starts an OAuth token endpoint that issues token-1, token-2 and so on, unless the test sets `reply`. */
async function tokenEndpoint() {
  const endpoint = { forms: [] as Record<string, string>[], reply: undefined as readonly [number, string] | undefined };
  const server = http
    .createServer(
      (request, response) =>
        void textOf(request).then((form) => {
          const count = endpoint.forms.push(Object.fromEntries(new URLSearchParams(form)));
          const issued = JSON.stringify({ access_token: `token-${count}`, refresh_token: `refresh-${count}`, expires_in: 3_600 });
          const [status, body] = endpoint.reply ?? [200, issued];
          response.writeHead(status).end(body);
        }),
    )
    .listen(0, host);
  cleanups.push(() => server.close());
  await once(server, "listening");
  const tokenUrl = `http://${host}:${(server.address() as AddressInfo).port}/token`;
  return Object.assign(endpoint, { oauth: { user: from.address, tokenUrl, clientId: "pawl", clientSecret: "s3cret~of+pawl" } });
}

test("OAuth: messages share a token, and one that is rejected is replaced", async () => {
  const { forms, oauth } = await tokenEndpoint();
  let valid = "token-1";
  const { arrived, port } = await mailServer({
    authMethods: ["PLAIN", "XOAUTH2"],
    authOptional: false,
    onAuth({ username, accessToken }, _, done) {
      if (username === from.address && accessToken === valid) done(null, { user: 1 });
      else done(new Error(`5.7.3 Authentication unsuccessful: ${accessToken}`));
    },
  });
  const executor = mailer(port, { tls: "required", oauth: { ...oauth, scope: "mail/.default" } }, cert);
  const sent = async (): Promise<string | undefined> => (await send(executor, { to: "ops@example.com" })).error;
  assert.deepEqual(await Promise.all([sent(), sent()]), [undefined, undefined]);
  const client = { client_id: "pawl", client_secret: oauth.clientSecret };
  assert.deepEqual(forms, [{ grant_type: "client_credentials", ...client, scope: "mail/.default" }]);
  valid = "token-2";
  assert.match((await sent()) ?? "", /rejected the access token: check email\.oauth_scope.* unsuccessful: \[secret login\]"\)$/);
  assert.deepEqual([await sent(), arrived.length, forms.length], [undefined, 3, 2]);
});

test("OAuth: a token is renewed in time with the newest refresh token, and a refusal is explained without secrets", async () => {
  const endpoint = await tokenEndpoint();
  const system = new TestSystem();
  const oauth = { ...endpoint.oauth, refreshToken: "refresh-0" };
  const tokens = new AccessTokens(oauth, system, undefined);
  assert.deepEqual([await tokens.get(), await tokens.get()], ["token-1", "token-1"]);
  system.advance(1_800_000);
  assert.equal(await tokens.get(), "token-2");
  const grants = endpoint.forms.map((form) => `${form["grant_type"]} ${form["refresh_token"]}`);
  assert.deepEqual(grants, ["refresh_token refresh-0", "refresh_token refresh-1"]);
  const refusal = (error: string): string => JSON.stringify({ error, error_description: `AADSTS1: ${oauth.clientSecret} refresh-0.` });
  const cases: readonly (readonly [status: number, body: string, words: RegExp])[] = [
    [400, refusal("invalid_grant"), /oauth_refresh_token has expired.*AADSTS1: \[secret \S+\] \[secret \S+\]\."\)$/],
    [401, refusal("invalid_client"), /check email\.oauth_client_id and email\.oauth_client_secret/],
    [200, "<html>", /HTTP 200 without a token; check email\.oauth_token_url$/],
    [503, "null", /^can't get an access token from 127\.0\.0\.1:\d+: HTTP 503 without a token$/],
  ];
  const { port } = await mailServer();
  for (const [status, body, words] of cases) {
    endpoint.reply = [status, body];
    assert.match((await send(mailer(port, { oauth }), { to: "ops@example.com" })).error ?? "", words);
  }
});

/**
 * Returns a function that runs the next attempt of one execution. Only the checkpoint carries over between attempts, as if each attempt ran
 * on a different node.
 */
function attemptsOf(port: number, to: string, overrides: Partial<RunContext> = {}): () => ReturnType<typeof send> {
  let checkpoint: string | undefined;
  return () => send(mailer(port), { to }, { ...overrides, checkpoint, save: (text) => void (checkpoint = text) });
}

test("each recipient gets a message once, however often others are refused", async () => {
  let isBusy = true;
  const busy = Object.assign(new Error("greylisted"), { responseCode: 450 });
  const { arrived, port } = await mailServer({
    onRcptTo: ({ address }, _, done) => done(address.startsWith("gone") ? nobody : isBusy && address.startsWith("slow") ? busy : null),
  });
  const attempt = attemptsOf(port, "Ops@Bücher.example, dba@example.com, gone@example.com, slow@example.com");
  const rejected = /accepted for 2 of 4 recipients; the server rejected gone@example\.com \(.*\), slow@example\.com \("450 /;
  assert.match((await attempt()).error ?? "", rejected);
  isBusy = false;
  for (const { error } of [await attempt(), await attempt()]) {
    const partly = "the message was accepted for 3 of 4 recipients";
    assert.equal(error, `${host}:${port}: ${partly}; the server rejected gone@example.com ("550 nobody here")`);
  }
  assert.deepEqual(
    arrived.map(({ to }) => to.length),
    [2, 1],
  );
  assert.deepEqual(arrived[1]?.to, ["slow@example.com"]);
  assert.equal(headerOf(arrived[1] as ReceivedEmail, "To"), headerOf(arrived[0] as ReceivedEmail, "To"));
});

test("an alert counts as delivered despite a permanently bad address, but its test fails", async () => {
  const { arrived, port } = await mailServer();
  const newsOf = (event: "failed" | "test"): News => ({ events: [{ event, atMs: 0, jobId: "load", text: "" }], more: 0 });
  const to = "ops@example.com, gone@example.com";
  const { error, response } = await attemptsOf(port, to, { news: newsOf("failed") })();
  assert.deepEqual([error, arrived.length], [undefined, 1]);
  assert.match(response, /^gone@example\.com: 550 nobody here$/m);
  assert.match((await attemptsOf(port, to, { news: newsOf("test") })()).error ?? "", /rejected gone@example\.com/);
  assert.match((await attemptsOf(port, "gone@example.com", { news: newsOf("failed") })()).error ?? "", /rejected the recipients/);
});

const MISTYPED = ["a\u200b@example.com", ".a@example.com", "a@example..com", "a\uff0cb@example.com", "a@\u2474.com"];

test("a stored alert counts as delivered despite an address that Nodemailer refuses, also if it was being retried", async () => {
  const { arrived, port } = await mailServer();
  const news: News = { events: [{ event: "failed", atMs: 0, jobId: "load", text: "" }], more: 0 };
  for (const wrong of MISTYPED) {
    const attempt = attemptsOf(port, `ops@example.com, ${wrong}`, { news });
    assert.deepEqual([(await attempt()).error, (await attempt()).error, arrived.splice(0).length], [undefined, undefined, 1], wrong);
  }
  const errorOf = async (to: string): Promise<string | undefined> => (await send(mailer(port), { to })).error?.replace(/^\S+ /, "");
  const partly = "the message was accepted for 1 of 2 recipients";
  assert.equal(await errorOf(`ops@example.com, ${MISTYPED[0]}`), `${partly}; not a valid address: "a\\u{200b}@example.com"`);
  assert.equal(await errorOf(".a@example.com"), "payload.to has no valid address");
});

test("Nodemailer's own refusal of the sender names the setting", async () => {
  const { port } = await mailServer();
  const executor = emailExecutor({ server: { host, port, isSecure: false, tls: "never" }, from: { name: "", address: ".a@example.com" } });
  assert.match((await send(executor, { to: "ops@example.com" })).error ?? "", /email\.from isn't a valid address$/);
});

test("a new job can't have such an address, but can have an odd one that works", () => {
  const executor = mailer(1);
  for (const to of MISTYPED) assert.throws(() => executor.validate({ to }), /payload\.to: ".*" isn't an address/);
  executor.validate({ to: ["a..b.@example.com", "\u0645\u200c\u06cc@b\u00fccher.example"] });
});

test("a silent server can't hold an attempt beyond its timeout", async () => {
  const silent = net.createServer((socket) => void socket.on("error", () => undefined)).listen(0, host);
  await new Promise((resolve) => silent.once("listening", resolve));
  cleanups.push(() => silent.close());
  const { context, controller } = contextOf({ to: "ops@example.com" });
  const outcome = mailer((silent.address() as AddressInfo).port).run(context);
  silent.once("connection", () => controller.abort(new Error("timed out after 5 ms")));
  assert.deepEqual(await outcome, { ok: false, error: "timed out after 5 ms" });
});

test("the server's name is resolved by the system, so /etc/hosts comes before DNS", async (t) => {
  const { arrived, port } = await mailServer();
  const answer =
    (addresses: string[]) =>
    (_: string, done: (error: null, found: string[]) => void): void =>
      done(null, addresses);
  t.mock.method(dns.Resolver.prototype, "resolve4", answer(["127.0.0.2"]));
  t.mock.method(dns.Resolver.prototype, "resolve6", answer([]));
  assert.equal((await send(mailer(port, { host: "localhost" }), { to: "ops@example.com" })).error, undefined);
  assert.equal(arrived.length, 1);
  const missing = Object.assign(new Error("not found"), { code: "ENOTFOUND" });
  t.mock.method(dns, "lookup", (_name: string, _options: object, done: (error: Error) => void) => setImmediate(done, missing));
  const { error } = await send(mailer(port, { host: "mail.invalid" }), { to: "ops@example.com" });
  assert.equal(error, `mail.invalid:${port}: host not found (ENOTFOUND)`);
});

test("an invalid payload is refused with its field", () => {
  const executor = mailer(1);
  const cases: [unknown, string][] = [
    [null, "payload.to"],
    [{ to: "" }, "payload.to"],
    [{ to: "ops" }, "payload.to"],
    [{ to: ["a@b\r\nRCPT TO:<c@d>"] }, "payload.to"],
    [{ to: "a@b>\r\nDATA" }, "payload.to"],
    [{ to: Array(101).fill("a@b") }, "payload.to"],
    [{ to: 5 }, "payload.to"],
    [{ to: "a@b", subject: "x\r\nBcc: c@d" }, "payload.subject"],
    [{ to: "a@b", text: 5 }, "payload.text"],
    [{ to: "a@b", cc: "c@d" }, "payload.cc"],
  ];
  for (const [payload, field] of cases) {
    assert.throws(() => executor.validate(payload), { code: "unprocessable", field }, JSON.stringify(payload));
  }
  executor.validate({ to: '"Ops, night" <ops@example.com>, dba@bücher.example' });
});
