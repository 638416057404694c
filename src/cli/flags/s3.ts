// The flags and environment variables that say how to reach S3-compatible storage. Keys have no flags, because `ps` would show them.

import { parseEnv } from "node:util";
import type { Command } from "commander";
import { readNamedText } from "../../base/named-file.ts";
import type { S3Access } from "../../base/backup-address.ts";
import type { Io } from "../output.ts";

export type S3Flags = {
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  readonly s3Env?: string | undefined;
  readonly caFile?: string | undefined;
  /** The node's http.ca_file, which its scheduled backups trust. */
  readonly httpCaFile?: string | undefined;
};

export function addS3Options(command: Command): Command {
  return command
    .option("--s3-env <file>", "read AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and other AWS_ settings from a file, not the environment")
    .option("--endpoint <url>", "the S3-compatible server; default Amazon S3 (AWS_ENDPOINT_URL)")
    .option("--region <name>", "the bucket's region; default us-east-1 (AWS_REGION)");
}

/** A file replaces the whole environment, so that its keys are never mixed with another account's session token or endpoint. */
export function s3AccessOf({ endpoint, region, s3Env }: S3Flags, env: Io["env"]): S3Access {
  const values = s3Env === undefined ? env : readEnvFile(s3Env);
  const get = (name: string): string | undefined => (values[`AWS_${name}`] === "" ? undefined : values[`AWS_${name}`]);
  const [accessKeyId, secretAccessKey, sessionToken] = [get("ACCESS_KEY_ID"), get("SECRET_ACCESS_KEY"), get("SESSION_TOKEN")];
  return {
    endpoint: endpoint ?? get("ENDPOINT_URL_S3") ?? get("ENDPOINT_URL"),
    region: region ?? get("REGION") ?? get("DEFAULT_REGION"),
    credentials: accessKeyId === undefined || secretAccessKey === undefined ? undefined : { accessKeyId, secretAccessKey, sessionToken },
  };
}

/** The files with CAs to trust besides the usual ones. */
export function s3CaFilesOf({ s3Env, caFile, httpCaFile }: S3Flags, env: Io["env"]): string[] {
  const bundle = (s3Env === undefined ? undefined : readEnvFile(s3Env)["AWS_CA_BUNDLE"]) || env["AWS_CA_BUNDLE"];
  const files = [caFile ?? env["PAWL_CA_FILE"], httpCaFile ?? env["PAWL_HTTP_CA_FILE"], bundle];
  return [...new Set(files)].flatMap((file) => file || []);
}

function readEnvFile(file: string): Io["env"] {
  return parseEnv(readNamedText(file));
}
