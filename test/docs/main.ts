// `npm run docs`: writes the tables of the manual that are made of the code, the files of docs/install, and the Python client's routes.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { sourceDockerfile } from "../../src/cli/install/plan.ts";
import { rulesText } from "../../src/cli/monitoring/rules.ts";
import { openApiDocument, pythonFiles } from "../python/generator.ts";
import { isManifestCurrent, manifestFile, renderManifest, rulesFile } from "./chart.ts";
import { installed } from "./installed.ts";
import { root, tablePages } from "./pages.ts";
import { withTables } from "./tables.ts";

for (const page of tablePages()) {
  const text = withTables(page);
  if (text === page.text) continue;
  writeFileSync(join(root, page.path), text);
  console.log(`${page.path} is written anew`);
}
for (const { path, text } of installed) writeFileSync(join(root, path), text);
writeFileSync(join(root, "Dockerfile"), sourceDockerfile);
writeFileSync(rulesFile, rulesText());
if (!isManifestCurrent()) writeFileSync(manifestFile, renderManifest());
for (const { path, text } of pythonFiles(await openApiDocument())) writeFileSync(join(root, path), text);
