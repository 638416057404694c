// The settings of company login, as the configuration hands them to the API.

export type CompanySettings = {
  readonly issuer: string;
  readonly clientId: string;
  /** Undefined for a public client. Never in an answer or a log line. */
  readonly clientSecret: string | undefined;
  /** For logins by code, where the provider requires another kind of client than a web application. */
  readonly deviceClient?: Pick<CompanySettings, "clientId" | "clientSecret"> | undefined;
  /** Without a slash at the end. */
  readonly dashboardUrl: string;
  readonly sessionMaxMs: number;
  readonly groupsClaim: string;
  /** These two are undefined where Pawl chooses. */
  readonly nameClaim: string | undefined;
  readonly scopes: readonly string[] | undefined;
  readonly proxy: string | undefined;
  /** PEM. */
  readonly ca: string | undefined;
};

/** The dashboard page to which the provider sends people back. */
export const COMPANY_RETURN_PATH = "/login/company";
