// Generates the OpenAPI document when it is first requested, using @fastify/swagger on a separate server that never listens.

import { fastify } from "fastify";
import type { Member } from "../backend.ts";
import { refineDocument } from "./openapi.ts";
import { mount, type Asker, type Route } from "../registry.ts";

export class ApiDocument {
  private readonly about: Member;
  private readonly asker: Asker;
  private described: Promise<object> | undefined;

  constructor(about: Member, asker: Asker) {
    this.about = about;
    this.asker = asker;
  }

  /** `url` is the base URL that the caller used. */
  async for(routes: readonly Route[], url: string): Promise<object> {
    return refineDocument(await (this.described ??= this.describe(routes)), routes, url);
  }

  private async describe(routes: readonly Route[]): Promise<object> {
    const { default: swagger } = await import("@fastify/swagger");
    const { clusterName, version } = this.about;
    const app = fastify();
    await app.register(swagger, {
      openapi: {
        openapi: "3.1.0",
        info: { title: "Pawl", version, description: `HTTP API of the cluster ${clusterName}` },
        components: { securitySchemes: { token: { type: "http", scheme: "bearer" } } },
        security: [{ token: [] }],
      },
    });
    mount(app, routes, this.asker);
    await app.ready();
    return app.swagger();
  }
}
