// OIDC login against a real provider, with injected faults. See test/planner/groups.test.ts for how group mappings affect the state.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { pino } from "pino";
import { testCertificate } from "../support/certificate.ts";
import { createApi, type Api } from "../../src/api/server.ts";
import type { CompanySettings } from "../../src/base/oidc.ts";
import { limits } from "../../src/limits.ts";
import { until } from "../support/processes.ts";
import { CLIENT_SECRET, TestProvider, Visitor, newKey } from "../support/provider.ts";
import { FakeBackend } from "./fakebackend.ts";
import { TOKEN, TestSystem, ask } from "./harness.ts";

type ApiResult = {
  readonly status: number;
  readonly body: Record<string, string>;
  readonly cookies: readonly string[];
  readonly cookie: string;
};
type Headers = Record<string, string>;

const HOUR_MS = 3_600_000;
const DASHBOARD = "https://pawl.example.com";
const admin = { authorization: `Bearer ${TOKEN}` };

class Site {
  readonly backend = new FakeBackend();
  readonly system = new TestSystem();
  readonly provider = new TestProvider();
  api!: Api;
  /** All log lines and responses, to check for leaked secrets. */
  written = "";

  async open(changes: Partial<CompanySettings> = {}): Promise<void> {
    const login = {
      issuer: this.provider.issuer,
      clientId: "pawl",
      clientSecret: CLIENT_SECRET,
      dashboardUrl: DASHBOARD,
      sessionMaxMs: HOUR_MS,
      groupsClaim: "groups",
      nameClaim: undefined,
      scopes: undefined,
      proxy: undefined,
      ca: undefined,
      ...changes,
    };
    const logger = pino({ level: "trace" }, { write: (line) => void (this.written += line) });
    const listen = { host: "127.0.0.1", port: 0 };
    this.api = await createApi({ backend: this.backend, token: TOKEN, listen, system: this.system, logger, login });
  }

  async ask(request: string, body?: object, headers: Headers = {}): Promise<ApiResult> {
    const [method, path] = request.split(" ") as ["GET", string];
    const answer = await this.api.inject({ method, url: `/api/v1${path}`, headers, ...(body && { payload: body }) });
    const cookies = [answer.headers["set-cookie"] ?? []].flat();
    this.written += answer.body + cookies.join();
    return { status: answer.statusCode, body: answer.json(), cookies, cookie: cookies[0]?.split(";", 1)[0] ?? "" };
  }

  begin(more: object = {}, headers: Headers = {}): Promise<ApiResult> {
    return this.ask("POST /auth/company/begin", { flow: "dashboard", ...more }, headers);
  }

  /** Runs the login flow up to the provider's redirect back to Pawl. */
  async visit(more: object = {}): Promise<{ readonly answer: string; readonly cookie: string }> {
    const { body, cookie } = await this.begin(more);
    return { answer: await new Visitor().authorize(body["url"] ?? ""), cookie };
  }

  finish({ answer, cookie }: { readonly answer: string; readonly cookie: string }, headers: Headers = {}): Promise<ApiResult> {
    return this.ask("POST /auth/company/finish", { answer }, { cookie, ...headers });
  }

  async logIn(more: object = {}): Promise<ApiResult> {
    return this.finish(await this.visit(more));
  }

  async grants({ cookie }: ApiResult): Promise<unknown> {
    const { status, body } = await this.ask("GET /auth/me", undefined, { cookie });
    return status === 200 ? body["grants"] : status;
  }
}

async function site(t: TestContext, tls?: { readonly key: string; readonly cert: string }): Promise<Site> {
  const made = new Site();
  await made.provider.start(t, DASHBOARD, tls);
  await made.open();
  assert.equal((await made.ask("PUT /groups/ops", { grants: ["operator@*"] }, admin)).status, 200);
  t.after(() => {
    const seen = made.written + JSON.stringify(made.backend.changes);
    for (const secret of [CLIENT_SECRET, ...made.provider.issued]) assert.ok(!seen.includes(secret), "a secret was shown or stored");
  });
  return made;
}

function assertRejected({ status, body, cookies }: ApiResult, wanted: number, detail: RegExp): void {
  assert.match(body["detail"] ?? "no refusal", detail);
  assert.deepEqual([status, cookies], [wanted, []]);
}

test("a login has its groups' grants, lasts session_max, and writes nothing the second time", async (t) => {
  const at = await site(t);
  const login = await at.logIn({ back: "/jobs?state=paused" });
  assert.deepEqual([login.body["name"], login.body["back"], login.body["token"]], ["anna", "/jobs?state=paused", undefined]);
  assert.match(login.cookies[1] ?? "", /^__Host-pawl-login-[\w-]+=; Max-Age=0; Path=\/; HttpOnly; SameSite=Strict; Secure$/);
  const changes = at.backend.changes.length;
  assert.equal((await at.logIn()).status, 200);
  assert.equal(at.backend.changes.length, changes);
  at.system.advance(HOUR_MS - 1_000);
  assert.deepEqual(await at.grants(login), ["operator@*"]);
  at.system.advance(1_000);
  assert.equal(await at.grants(login), 401);
  assert.match((await ask(at.api, "GET", "/metrics")).body, /^pawl_company_logins_total\{outcome="ok"\} 2$/m);
});

test("an OIDC user gets nothing that outlives the account, and can be logged out", async (t) => {
  const at = await site(t);
  const login = await at.logIn();
  assertRejected(
    await at.ask("POST /tokens", { name: "laptop", own: true }, { cookie: login.cookie }),
    403,
    /outlive your company account/,
  );
  assertRejected(await at.ask("POST /users/anna/code", undefined, admin), 422, /can't have a password/);
  assertRejected(await at.ask("PUT /users/anna", { grants: ["admin@*"] }, admin), 422, /come from their groups/);
  assert.equal((await at.ask("POST /users/anna/logout", undefined, admin)).body["company"], true);
  assert.equal(await at.grants(login), 401);
  assert.deepEqual(await at.grants(await at.logIn()), ["operator@*"]);
});

test("a name never opens somebody else's account, and a renamed person keeps theirs", async (t) => {
  const at = await site(t);
  const { provider } = at;
  await at.ask("POST /users", { name: "ben", grants: ["admin@*"] }, admin);
  await at.logIn();
  const as = (subject: string, claims: object): Promise<ApiResult> => {
    provider.accounts.set((provider.subject = subject), { groups: ["ops"], ...claims });
    return at.logIn();
  };
  assertRejected(await as("2", { preferred_username: "Ben" }), 403, /ben already belongs to a local user.*pawl user rm ben/);
  assertRejected(await as("2", { preferred_username: "anna" }), 403, /belongs to another company account/);
  assertRejected(await as("2", { preferred_username: "Admin" }), 403, /"admin" can't be a user's name/);
  assert.equal((await as("1", { preferred_username: "ben" })).body["name"], "anna");
  assert.equal((await as("3", { email: "Zoë.O'Neil@example.com" })).body["name"], "zoe.o-neil@example.com");
  const unverified = { email: "boss@example.com", email_verified: false };
  assert.equal((await as("4", unverified)).body["name"], "4");
  await at.ask("PUT /groups/boss@example.com", { grants: ["admin@*"] }, admin);
  await at.open({ groupsClaim: "email" });
  assertRejected(await as("4", unverified), 403, /sent no "email" claim/);
});

test("groups: hundreds, in userinfo only, nested, unmapped, absent and lost", async (t) => {
  const at = await site(t);
  const many = Array.from({ length: 900 }, (_, i) => `CN=Team ${i},OU=Groups/Europe`);
  const logInWith = (claims: object): Promise<ApiResult> => {
    at.provider.accounts.set("1", { preferred_username: "anna", ...claims });
    return at.logIn();
  };
  assertRejected(await logInWith({ groups: many }), 403, /Your groups: "CN=Team 0,.* and 890 more.*pawl access map/);
  assertRejected(await logInWith({}), 403, /sent no "groups" claim/);
  assert.equal(at.backend.principals.length, 1);
  await at.ask(`PUT /groups/${encodeURIComponent(many[899] ?? "")}`, { grants: ["admin@reports"] }, admin);
  assert.deepEqual(await at.grants(await logInWith({ groups: [...many, "ops"] })), ["admin@reports", "operator@*"]);
  assert.equal(at.backend.principals.at(-1)?.company?.groups.length, 2);
  at.provider.restart({ conformIdTokenClaims: true });
  assert.deepEqual(await at.grants(await logInWith({ groups: "ops" })), ["operator@*"]);
  await at.open({ groupsClaim: "realm.roles" });
  const login = await logInWith({ realm: { roles: [many[899]] } });
  assert.deepEqual(await at.grants(login), ["admin@reports"]);
  assert.deepEqual(await at.grants(await logInWith({ realm: { roles: { ops: false, [many[899] ?? ""]: {} } } })), ["admin@reports"]);
  assertRejected(await logInWith({ realm: { roles: [] } }), 403, /Your groups: none/);
  assert.deepEqual(await at.grants(login), []);
});

test("an admin of one namespace neither sees nor changes the groups of others", async (t) => {
  const at = await site(t);
  const { token } = (await at.ask("POST /tokens", { name: "lead", grants: ["admin@reports"] }, admin)).body;
  const lead = { authorization: `Bearer ${token}` };
  assert.deepEqual((await at.ask("GET /groups", undefined, lead)).body, []);
  assertRejected(await at.ask("PUT /groups/ops", { grants: ["viewer@reports"] }, lead), 403, /has grants that lead can't give/);
  assertRejected(await at.ask("DELETE /groups/ops", undefined, lead), 404, /isn't mapped/);
  assertRejected(await at.ask("PUT /groups/data", { grants: ["boss"] }, lead), 422, /is not a valid grant/);
});

test("ID tokens: a rotated key works at once; a foreign key, a wrong claim and a skewed clock don't", async (t) => {
  const at = await site(t);
  const forged = (how: TestProvider["forged"]): Promise<ApiResult> => {
    at.provider.forged = how;
    return at.logIn();
  };
  const [now, key] = [Math.floor(Date.now() / 1_000), newKey()];
  assert.equal((await forged({ claims: { exp: now - 5, nbf: now + 30 } })).status, 200);
  assertRejected(await forged({ claims: { exp: now - 120 } }), 401, /check the clocks/);
  assertRejected(await forged({ claims: { nbf: now + 600 } }), 401, /check the clocks/);
  for (const claim of ["aud", "iss", "nonce"])
    assertRejected(await forged({ claims: { [claim]: "other" } }), 401, new RegExp(`wrong ${claim}`));
  assertRejected(await forged({ key }), 401, /failed Pawl's checks/);
  at.provider.restart({}, key);
  assert.equal((await forged(undefined)).status, 200);
  await at.open({ clientSecret: "wrong" });
  assertRejected(await at.logIn(), 401, /invalid_client.*login.client_secret/);
});

test("a callback works once, in the browser that began the login, for ten minutes", async (t) => {
  const at = await site(t);
  const [mine, theirs, late] = [await at.visit(), await at.visit(), await at.visit()];
  const [myName = "", myValue = ""] = mine.cookie.split("=");
  const theirName = theirs.cookie.split("=", 1).join();
  assertRejected(await at.finish({ answer: theirs.answer, cookie: mine.cookie }), 401, /wasn't started here/);
  assertRejected(await at.finish({ answer: theirs.answer, cookie: `${theirName}=${myValue}` }), 401, /failed Pawl's checks/);
  assertRejected(await at.finish({ ...mine, cookie: `${myName}=${myValue.slice(0, -4)}AAAA` }), 401, /wasn't started here/);
  assertRejected(await at.ask("POST /auth/company/finish", { answer: mine.answer, pending: myValue }), 401, /wasn't started here/);
  assertRejected(await at.finish(mine, { "sec-fetch-site": "cross-site" }), 403, /cross-site requests/);
  assertRejected(await at.begin({}, { "sec-fetch-site": "cross-site" }), 403, /cross-site requests/);
  // A different member handles the callback.
  await at.open();
  assert.equal((await at.finish(mine)).status, 200);
  assertRejected(await at.finish(mine), 401, /invalid_grant/);
  at.system.advance(limits.companyPendingMs);
  assertRejected(await at.finish(late), 401, /more than 10 minutes/);
});

test("the return URL stays on this site, and abandoned logins don't pile up", async (t) => {
  const at = await site(t);
  for (const back of ["//example.com", "/\\example.com", "/\t/example.com", "https://example.com"]) {
    assert.equal((await at.logIn({ back })).body["back"], "/");
  }
  const cookie = Array.from({ length: limits.companyPendingCookiesMax }, (_, i) => `__Host-pawl-login-${i}=x`).join("; ");
  assert.deepEqual(
    (await at.begin({}, { cookie })).cookies.slice(1).map((each) => each.split("=", 1)[0]),
    ["__Host-pawl-login-0"],
  );
  assertRejected(await at.logIn({ silent: true }), 401, /login_required/);
});

test("while the provider is down or slow, only new OIDC logins fail", async (t) => {
  const at = await site(t);
  const [login, halfway] = [await at.logIn(), await at.visit()];
  at.provider.fault = "down";
  assertRejected(await at.begin(), 503, /can't use your company's provider: UND_ERR_SOCKET/);
  at.provider.fault = "failing";
  assertRejected(await at.finish(halfway), 503, /status 502/);
  at.provider.fault = "busy";
  assertRejected(await at.begin(), 503, /status 429/);
  at.provider.fault = "slow";
  const waiting = Array.from({ length: limits.companyStepsMax }, () => at.begin());
  await until("all are waiting", 5_000, () => at.provider.held === waiting.length);
  assertRejected(await at.begin(), 429, /too many company logins/);
  assert.deepEqual(await at.grants(login), ["operator@*"]);
  assert.equal((await at.ask("POST /auth/login", { token: TOKEN })).status, 200);
  at.system.advance(limits.companyProviderMs);
  for (const answer of await Promise.all(waiting)) assertRejected(answer, 503, /no answer within 8 s/);
  at.provider.fault = "none";
  assert.equal((await at.finish(halfway)).status, 200);
  assert.equal(at.written.match(/"outcome":"provider_error"/g)?.length, 1);
  await at.open({ issuer: `${at.provider.issuer}/typo` });
  assertRejected(await at.begin(), 503, /check login.issuer/);
});

test("the CLI gets a token by device flow", async (t) => {
  const at = await site(t);
  const { url = "", user_code: code = "", pending } = (await at.begin({ flow: "device" })).body;
  const poll = (): Promise<ApiResult> => at.ask("POST /auth/company/finish", { pending });
  assert.deepEqual((await poll()).body, { status: "pending" });
  at.provider.fault = "slow_down";
  assert.deepEqual((await poll()).body, { status: "slow_down" });
  at.provider.fault = "none";
  await new Visitor().enterCode(url, code);
  const { body, cookies } = await poll();
  assert.deepEqual([Date.parse(body["expires_at"] ?? "") - at.system.wallMs(), cookies], [HOUR_MS, []]);
  assert.equal((await at.ask("GET /auth/me", undefined, { authorization: `Bearer ${body["token"]}` })).body["name"], "anna");
  assertRejected(await poll(), 401, /invalid_grant/);
});

test("the device flow can use its own client, and handles the quirks of Google and Auth0", async (t) => {
  const at = await site(t);
  const { provider } = at;
  provider.canned.set("/device/auth", [400, { error: "unauthorized_client" }]);
  assertRejected(await at.begin({ flow: "device" }), 401, /set login\.device_client_id/);
  provider.canned.clear();
  await at.open({ deviceClient: { clientId: "typo", clientSecret: undefined } });
  assertRejected(await at.begin({ flow: "device" }), 401, /check login\.device_client_id and login\.device_client_secret$/);
  await at.open({ deviceClient: { clientId: "pawl-cli", clientSecret: undefined } });
  provider.edit = (body) => {
    if ("user_code" in body) Object.assign(body, { verification_url: body["verification_uri"], verification_uri: undefined });
  };
  const { url = "", user_code: code = "", pending } = (await at.begin({ flow: "device" })).body;
  const poll = async (): Promise<ApiResult["body"]> => (await at.ask("POST /auth/company/finish", { pending })).body;
  const replies = [
    [429, "slow_down", "slow_down"],
    [403, "slow_down", "slow_down"],
    [428, "authorization_pending", "pending"],
  ] as const;
  for (const [status, error, expected] of replies) {
    provider.canned.set("/token", [status, { error }]);
    assert.deepEqual(await poll(), { status: expected });
  }
  provider.canned.clear();
  await new Visitor().enterCode(url, code);
  assert.deepEqual([(await poll())["name"], (await at.logIn()).body["name"]], ["anna", "anna"]);
});

test("a rejection names its cause, and the provider's message is logged without secrets", async (t) => {
  const at = await site(t);
  const { provider } = at;
  const code = "a-code-that-the-provider-repeats";
  const description = `AADSTS7000222: The provided client secret keys are expired: ${CLIENT_SECRET}, ${code}`;
  provider.canned.set("/token", [401, { error: "invalid_client", error_description: description }]);
  assertRejected(await at.logIn(), 401, /\(invalid_client, AADSTS7000222\): the client secret has expired/);
  assert.match(at.written, /"providerSaid":"AADSTS7000222: The provided client secret keys are expired: \[secret client_secret\], \*\*\*"/);
  provider.canned.set("/token", [403, {}]);
  assertRejected(await at.logIn(), 401, /failed Pawl's checks \(\w+, status 403\)/);
  provider.canned.clear();
  const denied = async (why: string): Promise<ApiResult> => {
    at.system.advance(60_000);
    const { answer, cookie } = await at.visit();
    return at.finish({ answer: `${answer}&error=access_denied&error_description=${why}`, cookie });
  };
  assertRejected(await denied("User+is+not+assigned+to+the+client+application"), 401, /: your account isn't assigned/);
  assertRejected(await denied("Call+0800-SCAM"), 401, /either you declined, or/);
  assert.doesNotMatch(at.written, /SCAM/);
});

test("a misconfigured provider is distinguished from one that is down", async (t) => {
  const at = await site(t);
  const { provider } = at;
  for (const algorithms of [["HS256"], ["RS256"]]) {
    provider.edit = (body) => {
      if ("issuer" in body) body["id_token_signing_alg_values_supported"] = algorithms;
      if ("id_token" in body) body["id_token"] = String(body["id_token"]).replace(/^[^.]+/, btoa('{"alg":"HS256"}'));
    };
    assertRejected(await at.logIn(), 401, /signs ID tokens with HS256: choose an RSA or EC signing key/);
  }
  provider.edit = (body) => void (body["issuer"] = `${provider.issuer}/o/pawl/`);
  assertRejected(await at.begin(), 503, /calls itself "http:\/\/localhost:\d+\/o\/pawl\/"; login\.issuer must match/);
  provider.edit = () => undefined;
  provider.accounts.set("1", { preferred_username: "anna" });
  provider.canned.set("/me", [502, {}]);
  assertRejected(await at.logIn(), 503, /status 502 \(at http:\/\/localhost:\d+\/me\)$/);
});

test("Google's missing groups and Entra's overage are recognized, and an overage costs no grants", async (t) => {
  const at = await site(t);
  const login = await at.logIn();
  at.provider.accounts.set("1", { preferred_username: "anna" });
  at.provider.forged = { claims: { _claim_names: { groups: "src1" } } };
  assertRejected(await at.logIn(), 403, /anna is in too many groups/);
  assert.deepEqual(await at.grants(login), ["operator@*"]);
  at.provider.forged = { claims: { hd: "example.com" } };
  assertRejected(await at.logIn(), 403, /Google sends no groups.*"hd".*"email"/);
  await at.ask("PUT /groups/example.com", { grants: ["viewer@*"] }, admin);
  await at.open({ groupsClaim: "hd" });
  assert.deepEqual(await at.grants(await at.logIn()), ["viewer@*"]);
});

test("a public client, and one that must use HTTP Basic", async (t) => {
  const at = await site(t);
  for (const method of ["client_secret_basic", "none"] as const) {
    at.provider.restart({ clientAuthMethods: [method], clientDefaults: { token_endpoint_auth_method: method } });
    await at.open(method === "none" ? { clientSecret: undefined } : {});
    assert.equal((await at.logIn()).status, 200, method);
    assert.equal((await at.begin({ flow: "device" })).status, 200, method);
  }
});

test("one address can't flood the provider through Pawl", async (t) => {
  const at = await site(t);
  for (let i = 0; i < limits.companyStepsPerSecond * limits.rateBurstSeconds; i++) await at.finish({ answer: "", cookie: "" });
  assertRejected(await at.begin(), 429, /requests per second/);
  const other = { method: "POST", url: "/api/v1/auth/company/begin", payload: { flow: "device" }, remoteAddress: "127.0.0.2" } as const;
  assert.equal((await at.api.inject(other)).statusCode, 200);
  at.system.advance(1_000);
  assert.equal((await at.logIn()).status, 200);
});

test("OIDC users leave room for tokens and mappings", async (t) => {
  const at = await site(t);
  await at.logIn();
  const anna = at.backend.principals.at(-1);
  assert.ok(anna);
  for (let i = 1; i < limits.companyUsersMax; i++) {
    at.backend.principals.push({ ...anna, number: 100 + i, name: `user-${i}`, company: { subject: String(i), groups: [] } });
  }
  await at.ask("PUT /groups/data", { grants: ["viewer@*"] }, admin);
  assert.equal((await at.logIn()).status, 200);
  at.provider.accounts.set((at.provider.subject = "2"), { preferred_username: "ben", groups: ["ops"] });
  assertRejected(await at.logIn(), 403, /already has 9000 company users.*pawl user rm/);
});

test("a provider with a private CA is reached through a proxy", async (t) => {
  const { key, cert } = await testCertificate("provider", ["127.0.0.1"]);
  const at = await site(t, { key, cert });
  assertRejected(await at.begin(), 503, /set login.ca_file/);
  const logins: unknown[] = [];
  const proxy = createServer().on("connect", (request, socket) => {
    logins.push(request.headers["proxy-authorization"]);
    const onward = connect(Number(new URL(at.provider.issuer).port), "127.0.0.1");
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    socket
      .on("error", () => onward.destroy())
      .pipe(onward.on("error", () => socket.destroy()))
      .pipe(socket);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => proxy.close());
  await at.open({ ca: cert, proxy: `http://pawl:word@127.0.0.1:${(proxy.address() as AddressInfo).port}` });
  assert.equal((await at.begin({ flow: "device" })).status, 200);
  assert.equal(logins[0], `Basic ${btoa("pawl:word")}`);
});
