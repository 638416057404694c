// Loaded into the nodes of health.test.ts. It shifts the wall clock by the number in a file, shortens the waits before an alert, and
// lowers one limit so that a test can reach it.

import { readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";

const realNow = Date.now.bind(Date);
Date.now = () => realNow() + Number(readFileSync(process.env["PAWL_TEST_CLOCK_FILE"], "utf8"));

const { limits } = await import(pathToFileURL(`${process.env["PAWL_TEST_BUILD"]}/dist/limits.js`).href);
const waits = { lookoutMs: 100, troubleMs: 200, alertQuietMs: 50, alertEveryMinMs: 100, diskCheckMs: 200, certificateLookMs: 200 };
Object.assign(limits, waits, { liveStepMs: 100, schedulesMax: 20 });
