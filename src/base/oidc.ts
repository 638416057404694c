// The API's settings for OIDC (company) login.

export type CompanySettings = {
  readonly issuer: string;
  readonly clientId: string;
  /** Undefined for a public client. Must never appear in a response or log. */
  readonly clientSecret: string | undefined;
  /** A separate client for the device flow, for providers that don't allow it with a web client. */
  readonly deviceClient?: Pick<CompanySettings, "clientId" | "clientSecret"> | undefined;
  /** The dashboard's base URL, without a trailing slash. */
  readonly dashboardUrl: string;
  readonly sessionMaxMs: number;
  readonly groupsClaim: string;
  /** If this or `scopes` is undefined, Pawl picks a default. */
  readonly nameClaim: string | undefined;
  readonly scopes: readonly string[] | undefined;
  readonly proxy: string | undefined;
  /** Extra CA certificates, in PEM format. */
  readonly ca: string | undefined;
};

/** The dashboard page that the provider redirects back to. */
export const OIDC_REDIRECT_PATH = "/login/company";
