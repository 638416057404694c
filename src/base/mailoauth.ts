// The settings of an OAuth login to the mail server, as the configuration hands them to the email executor.

export type MailOAuth = {
  readonly user: string;
  readonly tokenUrl: string;
  readonly clientId: string;
  readonly clientSecret?: string | undefined;
  /** Without one, the grant is client credentials. */
  readonly refreshToken?: string | undefined;
  readonly scope?: string | undefined;
};
