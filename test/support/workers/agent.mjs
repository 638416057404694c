// A worker whose workflow collects 100 replies of 30 KB. Its arguments are the library to import and a file that records each call.

import { appendFileSync } from "node:fs";

const [library, file] = process.argv.slice(2);
const { connect, defineWorkflow } = await import(library);

function ask(round) {
  appendFileSync(file, `${round}\n`);
  return `${round} "é"`.padEnd(30_000, "x");
}

async function run(_, { step, waitFor }) {
  const replies = [];
  for (let round = 0; round < 100; round++) replies.push(await step(`ask${round}`, () => ask(round)));
  const { value } = await waitFor("review", { timeout: "1h" });
  return [replies.join("").length, replies.at(-1), await step("echo", () => value)];
}

await connect().work([defineWorkflow("agent", { run })]);
