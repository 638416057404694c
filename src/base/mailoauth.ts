// The email executor's settings for logging in to the mail server with OAuth.

export type MailOAuth = {
  readonly user: string;
  readonly tokenUrl: string;
  readonly clientId: string;
  readonly clientSecret?: string | undefined;
  /** If absent, the client credentials grant is used. */
  readonly refreshToken?: string | undefined;
  readonly scope?: string | undefined;
};
