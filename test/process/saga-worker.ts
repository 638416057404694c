// A worker that runs the manual's sagas against a mock shop. It is a separate program, so that a test can kill it.

import { connect } from "../../src/library/index.ts";
import { loadRecipes } from "../docs/recipes.ts";

const [address = ""] = process.argv.slice(2);

async function ask(name: string, id: string, key = ""): Promise<unknown> {
  const response = await fetch(`${address}/${name}/${id}/${key}`);
  if (!response.ok) throw new Error(`${name}: ${response.status}`);
  return response.json();
}

const shop = new Proxy({}, { get: (_, name: string) => (id: string, key?: string) => ask(name, id, key) });

process.on("disconnect", () => process.exit());
const { order, purchase, sale, parcel, ship } = loadRecipes("docs/recipes.md", shop);
await connect().work([order, purchase, sale, parcel, ship], { concurrency: 40 });
