// Loads the example in docs/examples/clusters, which is plain JavaScript on the built package, and gives it types.

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Client, ClientOptions } from "../../src/client/index.ts";
import type { JobDefinition, PawlConnection } from "../../src/library/index.ts";

export const EXAMPLE_FOLDER = join(import.meta.dirname, "../../docs/examples/clusters");

type Closing = { close(): unknown };
type Directory = Closing & {
  cluster(name: string): { readonly servers: string[]; readonly workerToken: string };
  customer(name: string): { readonly home: { readonly cluster: string }; readonly move?: unknown } | undefined;
};
type Admin = Closing & {
  addCluster(name: string, servers: readonly string[], adminTokenFile: string): Promise<void>;
  addCustomer(name: string): Promise<string>;
  move(customer: string, to: string): Promise<void>;
};
type Customers = Closing & {
  enqueue(customer: string, job: JobDefinition, payload: unknown, options: object): Promise<string>;
  schedule(customer: string, job: JobDefinition, payload: unknown, options: object): Promise<{ readonly id: string }>;
  withJob<T>(customer: string, job: JobDefinition, key: string, use: (pawl: PawlConnection, id: string) => Promise<T>): Promise<T>;
};

/** One process of the application. */
export type Example = { readonly directory: Directory; readonly admin: Admin; readonly customers: Customers; close(): Promise<void> };

async function classIn<T>(name: string): Promise<new (...args: unknown[]) => T> {
  const url = pathToFileURL(join(EXAMPLE_FOLDER, `${name.toLowerCase()}.mjs`)).href;
  return ((await import(url)) as Record<string, never>)[name] as never;
}

export async function openExample(file: string, newClient?: (options: ClientOptions) => Client): Promise<Example> {
  const directory = new (await classIn<Directory>("Directory"))(file);
  const admin = new (await classIn<Admin>("Admin"))(directory, newClient);
  const customers = new (await classIn<Customers>("Customers"))(directory);
  const close = async (): Promise<void> => {
    for (const part of [admin, customers, directory]) await part.close();
  };
  return { directory, admin, customers, close };
}
