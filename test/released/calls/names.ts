// Records the public names: package exports, client functions, commands and flags, OpenAPI routes and their fields, and metrics.

import type { World } from "./world.ts";

type Fields = Readonly<Record<string, unknown>>;

function fieldsOf(value: unknown): Fields {
  return typeof value === "object" && value !== null ? (value as Fields) : {};
}

/** Replaces each value with its `typeof`, recursing into objects. */
function shapeOf(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return typeof value;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, shapeOf(each)]));
}

async function helpOf(world: World, path: readonly string[]): Promise<string> {
  const { code, stdout } = await world.build.run([...path, "--help"], {});
  if (code !== 0) throw new Error(`pawl ${path.join(" ")} --help ends with ${code}`);
  return stdout;
}

/** Maps each flag in a help text to "<" (value required), "[" (value optional) or "" (no value). */
function flagsIn(help: string): Fields {
  const flags = [...help.matchAll(/^ {2}(?:-\w, )?(--[a-z-]+)(?: ([<[]))?/gm)];
  return Object.fromEntries(flags.map(([, name, value = ""]) => [name, value]));
}

async function recordCommands(world: World, path: readonly string[] = []): Promise<void> {
  const help = await helpOf(world, path);
  world.keep(["pawl", ...path, "--help"].join(" "), flagsIn(help));
  const lists = help.match(/^(?:\w.* c|C)ommands:\n(?: .*\n)+/gm)?.join("") ?? "";
  const inner = [...lists.matchAll(/^ {2}([a-z-]+)/gm)].map(([, name]) => name as string);
  for (const name of inner) if (name !== "help") await recordCommands(world, [...path, name]);
}

/** Extracts the parts of each route that a generated client depends on, resolving `$ref`s. */
function routesIn(document: Fields): Fields {
  const resolved = (schema: unknown): Fields => {
    const { $ref: ref } = fieldsOf(schema);
    if (typeof ref !== "string") return fieldsOf(schema);
    return resolved(
      ref
        .split("/")
        .slice(1)
        .reduce<unknown>((at, name) => fieldsOf(at)[name], document),
    );
  };
  const bodyOf = (operation: Fields): Fields => {
    const contents = Object.entries(fieldsOf(resolved(operation["requestBody"])["content"]));
    return Object.fromEntries(
      contents.map(([type, content]) => {
        const names = Object.keys(fieldsOf(resolved(fieldsOf(content)["schema"])["properties"]));
        return [type, Object.fromEntries(names.map((name) => [name, true]))];
      }),
    );
  };
  const one = (operation: Fields): Fields => {
    const parameters = ((operation["parameters"] ?? []) as readonly unknown[]).map(resolved);
    const names = Object.fromEntries(parameters.map(({ in: place, name }) => [`${place} ${name}`, true]));
    return { operationId: operation["operationId"], parameters: names, body: bodyOf(operation) };
  };
  return Object.fromEntries(
    Object.entries(fieldsOf(document["paths"])).flatMap(([path, methods]) =>
      Object.entries(fieldsOf(methods)).map(([method, operation]) => [`${method.toUpperCase()} ${path}`, one(fieldsOf(operation))]),
    ),
  );
}

/** Type and labels of each metric. */
function metricsIn(text: string): Fields {
  const types = [...text.matchAll(/^# TYPE (\S+) (\S+)$/gm)];
  return Object.fromEntries(
    types.map(([, name = "", type]) => {
      const samples = [...text.matchAll(new RegExp(`^${name}\\{([^}]*)\\}`, "gm"))];
      const labels = samples.flatMap(([, pairs = ""]) => [...pairs.matchAll(/([a-z_]+)=/g)]);
      return [name, { type, labels: Object.fromEntries(labels.map(([, label]) => [label, true])) }];
    }),
  );
}

export async function recordNames(world: World): Promise<void> {
  const { pawl, client } = world.build;
  world.keep('import "pawl"', shapeOf({ ...pawl }));
  world.keep('import "pawl/client"', shapeOf({ ...client }));
  const made = client.createClient({ server: world.node.api, token: "none" });
  world.keep("createClient()", shapeOf(made));
  await made.close();
  await recordCommands(world);
  const document = await world.node.ask({ method: "GET", path: "/api/v1/openapi.json" });
  for (const [name, route] of Object.entries(routesIn(fieldsOf(document.body)))) world.keep(`GET /api/v1/openapi.json: ${name}`, route);
  const { body } = await world.node.ask({ method: "GET", path: "/metrics" });
  world.keep("GET /metrics", metricsIn(String(body)));
}
