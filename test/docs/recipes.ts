// Evaluates the TypeScript on a page of the manual, so that tests run the very code that users copy.

import { stripTypeScriptTypes } from "node:module";
import { compileFunction } from "node:vm";
import * as library from "../../src/library/index.ts";
import { blocksOf, pageAt } from "./pages.ts";

type ById = library.JobDefinition<{ id: string }>;

type Names = "order" | "journey" | "purchase" | "expense" | "checkout" | "bonus" | "report" | "chat";

export type Recipes = Record<Names, ById> & {
  readonly agent: library.JobDefinition<string>;
  readonly onMessage: (id: string, text: string) => Promise<void>;
  readonly parcel: library.JobDefinition<string>;
  readonly ship: library.JobDefinition<string>;
  readonly album: library.JobDefinition<string[]>;
  readonly approve: (id: string, by: string) => Promise<unknown>;
  readonly onPayment: (event: { id: string; orderId: string }) => Promise<void>;
};

/** Returns what the page exports. Its code can use `shop`, `pawl` and the library's exports. */
export function loadRecipes(page: string, shop: object, pawl?: object): Recipes {
  const source = stripTypeScriptTypes(blocksOf(pageAt(page), "ts").join("\n"));
  const names = [...source.matchAll(/^export (?:const|async function) (\w+)/gm)].map(([, name]) => name);
  const scope = { ...library, shop, pawl };
  const body = `${source.replaceAll(/^export /gm, "")}\nreturn { ${names.join()} };`;
  return compileFunction(body, Object.keys(scope))(...Object.values(scope)) as Recipes;
}
