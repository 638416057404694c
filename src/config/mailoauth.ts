// Reads the email.oauth_* settings, which let a node log in to its mail server with an access token instead of a password.

import type { MailAddress } from "../base/mailaddress.ts";
import { keys, type KeySpec } from "./keys.ts";
import type { MailServer } from "./mailserver.ts";
import { refuse } from "./place.ts";
import { placeIn, settingOf, type Sources } from "./settings.ts";

const OAUTH_KEYS: readonly KeySpec[] = [
  keys.emailOauthTokenUrl,
  keys.emailOauthClientId,
  keys.emailOauthClientSecret,
  keys.emailOauthRefreshToken,
  keys.emailOauthScope,
  keys.emailOauthUser,
];

export function withOAuth(sources: Sources, server: MailServer, from: MailAddress): MailServer {
  const text = (key: KeySpec): string | undefined => settingOf<string>(sources, key)?.value;
  const given = OAUTH_KEYS.find((key) => text(key) !== undefined);
  if (given === undefined) return server;
  const required = (key: KeySpec, when = `${given.path} is set`): string =>
    text(key) ?? refuse(placeIn(sources.toml), key, `required when ${when}`);
  const [tokenUrl, clientId] = [required(keys.emailOauthTokenUrl), required(keys.emailOauthClientId)];
  const refreshToken = text(keys.emailOauthRefreshToken);
  const secretKey = keys.emailOauthClientSecret;
  const clientSecret = refreshToken === undefined ? required(secretKey, "OAuth is used without a refresh token") : text(secretKey);
  const url = settingOf<string>(sources, keys.emailUrl);
  if (url !== undefined && server.login !== undefined) {
    refuse(url.place, keys.emailUrl, "can't contain a login when OAuth is used", "remove it; email.oauth_user names the mailbox");
  }
  const user = text(keys.emailOauthUser) ?? from.address;
  return { ...server, oauth: { user, tokenUrl, clientId, clientSecret, refreshToken, scope: text(keys.emailOauthScope) } };
}
