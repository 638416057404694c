// Settings for the SMTP greeting and OAuth login.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withOAuth } from "../../src/config/mailoauth.ts";
import { parseMailServer, type MailServer } from "../../src/config/mailserver.ts";

test("the URL takes a name and a TLS mode in any order, and nothing else", () => {
  const server = { host: "a", port: 587, isSecure: false, tls: "never", name: "pawl.example.com" };
  for (const query of ["name=pawl.example.com&tls=never", "tls=never&name=pawl.example.com"]) {
    assert.deepEqual(parseMailServer(`smtp://a?${query}`), server);
  }
  for (const query of ["name=", "name=a%0D%0AQUIT", "name=a+b", "name=a&name=b", "tls=never&tls=required", "tls=", "nmae=a"]) {
    assert.equal(parseMailServer(`smtp://a?${query}`), undefined, query);
  }
});

function oauthOf(settings: Readonly<Record<string, string>>, url = "smtp://mail.example.com"): MailServer["oauth"] {
  const variables = Object.entries(settings).map(([name, value]) => [`PAWL_EMAIL_OAUTH_${name}`, value] as const);
  const env = { PAWL_EMAIL_URL: url, ...Object.fromEntries(variables) };
  const from = { name: "", address: "pawl@example.com" };
  return withOAuth({ toml: undefined, env, flags: {} }, parseMailServer(url) as MailServer, from).oauth;
}

test("incomplete OAuth settings are rejected without revealing a secret", () => {
  const client = { TOKEN_URL: "https://login.example.com/token", CLIENT_ID: "pawl" };
  assert.equal(oauthOf({}), undefined);
  assert.equal(oauthOf({ ...client, CLIENT_SECRET: "hunter2" })?.user, "pawl@example.com");
  assert.equal(oauthOf({ ...client, REFRESH_TOKEN: "hunter2", USER: "ops@example.com" })?.user, "ops@example.com");
  const cases: readonly (readonly [() => unknown, RegExp])[] = [
    [() => oauthOf({ REFRESH_TOKEN: "hunter2" }), /oauth-token-url: required when email\.oauth_refresh_token is set/],
    [() => oauthOf(client), /oauth-client-secret: required when OAuth is used without a refresh token/],
    [() => oauthOf({ ...client, TOKEN_URL: "http://login.example.com/token" }), /expected an https URL/],
    [() => oauthOf({ ...client, CLIENT_SECRET: "hunter2" }, "smtp://pawl:hunter2@a"), /can't contain a login when OAuth is used/],
  ];
  for (const [load, words] of cases) assert.throws(load, ({ message }: Error) => words.test(message) && !message.includes("hunter2"));
});
