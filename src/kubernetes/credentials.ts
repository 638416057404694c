// Finds the Kubernetes API server and the credentials for it. $KUBECONFIG and ~/.kube/config are never read, because jobs would then go to
// whichever cluster the user last selected with kubectl.

import { readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { parse } from "yaml";
import { readNamedFile } from "../base/named-file.ts";
import { isLoopback } from "../base/address.ts";
import { messageOf, PawlError } from "../base/errors.ts";
import { textOfFile } from "../base/textfile.ts";
import { isObject, orElse } from "../base/values.ts";

const SERVICE_ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount";
const UNSUPPORTED = ["exec", "auth-provider", "username", "as", "proxy-url", "insecure-skip-tls-verify"];

export type Credentials = {
  readonly server: string;
  readonly tls: Readonly<Partial<Record<"ca" | "cert" | "key" | "servername", string | undefined>>>;
  /** Called for every request, because Kubernetes rotates token files. */
  readonly token: () => string | undefined;
  /** The Kubernetes namespace that this process runs in. */
  readonly ownNamespace?: string;
};

type Fields = Readonly<Record<string, unknown>>;

export function inCluster(env: Readonly<Record<string, string | undefined>>, folder = SERVICE_ACCOUNT): Required<Credentials> {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = "443" } = env;
  if (!host) throw new PawlError("config", "this process isn't running in a Kubernetes pod: name a cluster with --kubeconfig");
  const read = (name: string): string => readFileSync(join(folder, name), "utf8").trim();
  try {
    read("token");
    const server = `https://${host.includes(":") ? `[${host}]` : host}:${port}`;
    return { server, tls: { ca: read("ca.crt") }, token: () => read("token"), ownNamespace: read("namespace") };
  } catch (error) {
    throw new PawlError("config", `this pod needs automountServiceAccountToken: true (${messageOf(error)})`, { cause: error });
  }
}

/** Uses the file's current context. */
export function fromKubeconfig(file: string): Credentials {
  try {
    const text = textOfFile(readNamedFile(file), "the file");
    // Discard the parser's errors, because they quote the file, which contains credentials.
    const config = orElse<unknown>(() => parse(text, { logLevel: "error" }), undefined);
    if (!isObject(config)) throw new Error("expected a kubeconfig in YAML or JSON");
    const credentials = credentialsIn(config, (path) => textOfFile(readNamedFile(resolve(dirname(file), path)), path).trim());
    credentials.token();
    return credentials;
  } catch (error) {
    throw new PawlError("config", `--kubeconfig ${file}: ${messageOf(error)}`, { cause: error });
  }
}

function credentialsIn(config: Fields, read: (path: string) => string): Credentials {
  if (!config["current-context"]) throw new Error("it has no current-context");
  const context = entryOf(config, "context", config["current-context"]);
  const fields = {
    ...entryOf(config, "cluster", context["cluster"]),
    ...(context["user"] ? entryOf(config, "user", context["user"]) : {}),
  };
  const unsupported = UNSUPPORTED.filter((name) => fields[name]);
  if (unsupported.length > 0) {
    throw new Error(`Pawl doesn't support ${unsupported.join(", ")}: connect directly, with a CA and a token or client certificate`);
  }
  const text = (name: string, convert = (value: string): string => value): string | undefined => {
    const value = fields[name];
    return typeof value === "string" && value !== "" ? convert(value) : undefined;
  };
  const pem = (name: string): string | undefined => text(`${name}-data`, atob) ?? text(name, read);
  const url = URL.parse(text("server") ?? "");
  if (url === null || !(url.protocol === "https:" || (url.protocol === "http:" && isLoopback(url.hostname)))) {
    throw new Error("expected a server like https://10.0.0.1:6443");
  }
  return {
    server: url.href.replace(/\/$/, ""),
    tls: { ca: pem("certificate-authority"), cert: pem("client-certificate"), key: pem("client-key"), servername: text("tls-server-name") },
    token: () => text("tokenFile", read) ?? text("token"),
  };
}

function entryOf(config: Fields, kind: "context" | "cluster" | "user", name: unknown): Fields {
  const entries = config[`${kind}s`];
  const entry = Array.isArray(entries) ? entries.filter(isObject).find((each) => each["name"] === name)?.[kind] : undefined;
  if (isObject(entry)) return entry;
  throw new Error(`it has no ${kind} named ${JSON.stringify(name)}`);
}
