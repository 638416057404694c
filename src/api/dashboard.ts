// Owns: serving the dashboard: the files of its build, read once, and the headers that hold a browser to them.
// - A page runs only what this server sends, and can speak to nobody else: text that users wrote cannot become more than text.
// (B2) Files whose names hold a hash of their content never change; the page itself is asked for anew each time.

import { extname } from "node:path";
import { gzipSync } from "node:zlib";
import Type from "typebox";
import { COMPANY_RETURN_PATH } from "../base/oidc.ts";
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
/** Addresses that show the page, which reads from them what it is to show. */
const pages = [
  "/", "/jobs", "/jobs/{job_id}", "/jobs/{job_id}/edit", "/new", "/executions", "/executions/{execution_id}", "/failures", "/queues",
  "/forecast", "/alerts", "/nodes", "/nodes/{node_id}", "/cluster", "/people", "/secrets", "/audit", "/settings", "/login",
  COMPANY_RETURN_PATH, "/wall",
];

const folder = "dist/dashboard";

/** None where there is no build of it. */
export function dashboardRoutes(hasInbox = false): readonly Route[] {
  const files = ownFilesIn(folder);
  const index = `${folder}/index.html`;
  if (!files.includes(index)) return [];
  const served = files.filter((file) => file !== index).map((file) => fileRoute(file.slice(folder.length), file));
  const paths = hasInbox ? [...pages, "/inbox", "/inbox/{mail_id}"] : pages;
  return [...paths.map((path) => fileRoute(path, index)), ...served];
}

const TAKES_GZIP = /\bgzip\b(?! *; *q=0(\.0*)?(,|$))/;

function fileRoute(path: string, file: string): Route {
  const contentType = types[extname(file)] ?? "application/octet-stream";
  // Nobody may ever ask for it.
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
  const packed = (): Result => {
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
    handle: ({ header }) => (TAKES_GZIP.test(header("accept-encoding") ?? "") ? packed() : plain()),
  });
}
