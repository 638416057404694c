// Serves the dashboard's built files with security and cache headers.
// - The CSP restricts scripts and connections to this server, so user-supplied text can't run as code.
// (B2) Files with a content hash in their names are immutable. The HTML page is revalidated on every load.

import { extname } from "node:path";
import { gzipSync } from "node:zlib";
import Type from "typebox";
import { OIDC_REDIRECT_PATH } from "../base/oidc.ts";
import { ownFilesIn, readOwn } from "../base/packed.ts";
import { reads } from "./endpoint.ts";
import { route, type Result, type Route } from "./registry.ts";
import { anyQuery } from "./schemas.ts";

// oxfmt-ignore
const POLICY = [
  "default-src 'none'", "script-src 'self'", "style-src 'self'", "img-src 'self'", "connect-src 'self'", "base-uri 'none'",
  "form-action 'self'", "frame-ancestors 'none'", "require-trusted-types-for 'script'", "trusted-types 'none'",
].join("; ");

const types: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
  ".png": "image/png",
  ".ico": "image/x-icon",
  ".json": "application/json",
};

// oxfmt-ignore
/** Client-side routes, which all serve index.html. */
const pages = [
  "/", "/jobs", "/jobs/{job_id}", "/jobs/{job_id}/edit", "/new", "/executions", "/executions/{execution_id}", "/failures", "/queues",
  "/forecast", "/alerts", "/nodes", "/nodes/{node_id}", "/cluster", "/people", "/secrets", "/audit", "/settings", "/login",
  OIDC_REDIRECT_PATH, "/wall", "/types",
];

const folder = "dist/dashboard";

/** Returns no routes if the dashboard hasn't been built. */
export function dashboardRoutes(hasInbox = false): readonly Route[] {
  const files = ownFilesIn(folder);
  const index = `${folder}/index.html`;
  if (!files.includes(index)) return [];
  const served = files.filter((file) => file !== index).map((file) => fileRoute(file.slice(folder.length), file));
  const paths = hasInbox ? [...pages, "/inbox", "/inbox/{mail_id}"] : pages;
  return [...paths.map((path) => fileRoute(path, index)), ...served];
}

const ACCEPTS_GZIP = /\bgzip\b(?! *; *q=0(\.0*)?(,|$))/;

function fileRoute(path: string, file: string): Route {
  const contentType = types[extname(file)] ?? "application/octet-stream";
  // Read lazily, because the file may never be requested.
  let body: Buffer | undefined;
  let gzipped: Buffer | undefined;
  const isImmutable = /[-.][0-9A-Za-z]{8,}\.\w+$/.test(file);
  const headers = {
    "content-security-policy": POLICY,
    "cache-control": isImmutable ? "public, max-age=31536000, immutable" : "no-cache",
    "referrer-policy": "no-referrer",
    "cross-origin-opener-policy": "same-origin",
    vary: "accept-encoding",
  };
  const plain = (): Result => ({ body: (body ??= Buffer.from(readOwn(file))), contentType, headers });
  const compressed = (): Result => {
    gzipped ??= gzipSync(readOwn(file));
    return { body: gzipped, contentType, headers: { ...headers, "content-encoding": "gzip" } };
  };
  return route({
    ...reads("GET", path, "public", "any"),
    summary: "The dashboard",
    query: anyQuery,
    isPage: true,
    answers: { 200: Type.String() },
    contentType,
    handle: ({ header }) => (ACCEPTS_GZIP.test(header("accept-encoding") ?? "") ? compressed() : plain()),
  });
}
