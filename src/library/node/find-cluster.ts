// Finds the servers, token and CA in the options, the environment or a running `pawl dev`. The token of `pawl dev` goes only to its own
// servers. Unlike the command line, an application never borrows a person's login or a node's admin token.

import { readFileSync } from "node:fs";
import { PawlError, messageOf } from "../../base/errors.ts";
import { textOf, type CallerOptions } from "../../client/caller.ts";
import { renewable } from "../../client/renewable.ts";
import { TransportError, type Transport } from "../../client/transport.ts";
import { readDevNotes, type Env } from "../../config/notes.ts";
import { pathFrom } from "../../config/paths.ts";
import { realSystem } from "../../system.ts";
import { invalid } from "../errors.ts";
import { checkedToken, serverUrls } from "../settings.ts";
import type { ConnectOptions } from "../types.ts";
import { httpTransport } from "./http.ts";
import { withStreams } from "./stream.ts";

export function findCluster(options: ConnectOptions, env: Env): Pick<CallerOptions, "servers" | "token" | "transport"> {
  if (options.node !== undefined) {
    if (options.node?.transport === undefined) throw invalid("node", "expected what `await createNode()` returns");
    if ((options.servers ?? options.token ?? options.tokenFile) !== undefined)
      throw invalid("node", "can't be combined with servers or a token");
    return { servers: ["http://embedded"], token: "", transport: withOwnErrors(options.node.transport as Transport) };
  }
  const servers = serverUrls(options.servers ?? (env["PAWL_SERVER"] || readDevNotes(env)[0]?.servers));
  const ca = options.ca ?? (env["PAWL_CA_FILE"] ? readText(env["PAWL_CA_FILE"]) : undefined);
  const transport = renewable(() => withStreams(httpTransport(ca), ca, realSystem));
  const given = options.token ?? (options.tokenFile === undefined ? env["PAWL_TOKEN"] || undefined : undefined);
  const file = given === undefined ? (options.tokenFile ?? (env["PAWL_TOKEN_FILE"] || devTokenFile(servers, env))) : undefined;
  if (file === undefined) return { servers, token: checkedToken(given), transport };
  return { servers, token: "", transport: withTokenFile(transport, file) };
}

/**
 * Rewraps an embedded node's errors. The node throws the pawl package's TransportError, but pawl-jobs has its own copy of that class and
 * wouldn't recognize the error.
 */
function withOwnErrors(transport: Transport): Transport {
  const rethrow = (error: unknown): never => {
    throw new TransportError(messageOf(error), true, error);
  };
  return { ...transport, send: (request) => transport.send(request).catch(rethrow) };
}

function devTokenFile(servers: readonly string[], env: Env): string | undefined {
  return readDevNotes(env).find((note) => servers.every((server) => note.servers.includes(server)))?.tokenFile;
}

/** If the cluster rejects the token, rereads the token file. Retries the request if the file has a new token. */
function withTokenFile(transport: Transport, file: string): Transport {
  let token = checkedToken(readText(file));
  const reread = (): string => {
    try {
      return checkedToken(readText(file));
    } catch {
      // The file is unreadable or invalid. Keep the old token, so that the caller sees the cluster's 401 response.
      return token;
    }
  };
  const send: Transport["send"] = async (request) => {
    const used = token;
    const response = await transport.send({ ...request, headers: { ...request.headers, authorization: `Bearer ${used}` } });
    if (response.status !== 401) return response;
    token = reread();
    if (token === used) return response;
    await textOf(response);
    return send(request);
  };
  return { ...transport, send };
}

function readText(file: string): string {
  try {
    return readFileSync(pathFrom(".", file), "utf8");
  } catch (error) {
    throw new PawlError("config", `can't read ${file}: ${messageOf(error)}`, { cause: error });
  }
}
