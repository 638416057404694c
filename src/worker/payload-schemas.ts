// JSON Schemas for the built-in job types' payloads, shared by the executors and the OpenAPI document. Executors check the values.

import { limits } from "../limits.ts";

type Field = { readonly description: string } & Readonly<Record<string, unknown>>;

export type PayloadSchema = {
  readonly type: "object";
  readonly description: string;
  readonly properties: Readonly<Record<string, Field>>;
  readonly required?: readonly string[];
  readonly additionalProperties: false;
};

const status = { type: "integer", minimum: 200, maximum: 599 } as const;
const reference = {
  type: "object",
  description: "The value of a secret in the job's namespace, with an optional prefix",
  properties: { $secret: { type: "string" }, prefix: { type: "string" } },
  required: ["$secret"],
  additionalProperties: false,
} as const;
const stringMap = { type: "object", additionalProperties: { anyOf: [{ type: "string" }, reference] } } as const;

export const payloadForms = {
  http: {
    type: "object",
    description: "For job_type http: the request to send",
    properties: {
      url: { anyOf: [{ type: "string" }, reference], description: "Absolute http or https URL, without a user or password" },
      method: { type: "string", description: "Default: GET, or POST if there is a body. CONNECT and TRACE aren't allowed" },
      headers: {
        ...stringMap,
        maxProperties: limits.httpHeadersMax,
        description: "Connection headers and Pawl's own headers can't be set",
      },
      body: { description: "A string is sent as is, anything else as JSON" },
      expected_status: {
        anyOf: [status, { type: "array", items: status, minItems: 1, maxItems: 400 }],
        description: "The status or statuses that count as success. Default: 200 to 299",
      },
      sign: {
        anyOf: [reference, { type: "array", items: reference, minItems: 1, maxItems: limits.signersMax }],
        description: "One or more secrets that sign the request, following the Standard Webhooks specification",
      },
    },
    required: ["url"],
    additionalProperties: false,
  },
  shell: {
    type: "object",
    description: "For job_type shell: a program and its arguments, or a command line for /bin/sh. Set either argv or command",
    properties: {
      argv: { type: "array", items: { type: "string" }, minItems: 1, maxItems: limits.argvMax, description: "Runs without a shell" },
      command: { type: "string", description: "Runs as /bin/sh -c" },
      env: {
        ...stringMap,
        maxProperties: limits.environmentMax,
        description: "Environment variables. Names starting with PAWL_ are reserved",
      },
      cwd: { type: "string", description: "Working directory, which can be ~ or start with ~/. Default: the temporary directory" },
      stdin: { type: "string", description: "Text to pass on standard input" },
    },
    additionalProperties: false,
  },
  container: {
    type: "object",
    description: "For job_type container: a program that runs in its own container, on Docker, Podman or Kubernetes",
    properties: {
      image: { type: "string", maxLength: limits.imageMaxChars, description: "Image name, like ghcr.io/acme/resize:3. Pulled if missing" },
      entrypoint: {
        type: "array",
        items: { type: "string" },
        minItems: 1,
        maxItems: limits.argvMax,
        description: "Replaces the image's entrypoint and its default command",
      },
      command: {
        type: "array",
        items: { type: "string" },
        minItems: 1,
        maxItems: limits.argvMax,
        description: "The command, or the arguments if the image has an entrypoint. Default: the image's command",
      },
      cwd: { type: "string", description: "Working directory, as an absolute path in the container. Default: the image's" },
      user: { type: "string", description: "The user or user:group to run as, like app or 1000:1000. Default: the image's" },
      template: { type: "string", description: "The pod template to use. The job then runs only on Kubernetes workers" },
      env: {
        ...stringMap,
        maxProperties: limits.environmentMax,
        description: "Environment variables. Names starting with PAWL_ are reserved",
      },
      mounts: {
        type: "array",
        maxItems: limits.containerMountsMax,
        items: {
          type: "object",
          properties: {
            source: { type: "string", description: "A volume name, or a directory that the node's settings allow" },
            target: { type: "string", description: "Absolute path in the container" },
            read_only: { type: "boolean", description: "Whether the mount is read-only. Default: false" },
          },
          required: ["source", "target"],
          additionalProperties: false,
        },
        description: "Volumes and directories to mount. Default: none",
      },
      memory_mb: {
        type: "integer",
        minimum: limits.containerMemoryMinMib,
        maximum: limits.memoryMaxMib,
        description: "Memory limit in MiB. Same as the job's resources.memory_mb",
      },
      cpu: { type: "number", minimum: 0.001, maximum: 1_024, description: "CPU limit. Same as the job's resources.cpu" },
      registry: { ...reference, description: "The secret used to pull the image, as user:password" },
    },
    required: ["image"],
    additionalProperties: false,
  },
  email: {
    type: "object",
    description: "For job_type email: a message sent through the mail server in the node's settings",
    properties: {
      to: {
        anyOf: [{ type: "string" }, { type: "array", items: { type: "string" }, minItems: 1, maxItems: limits.emailRecipientsMax }],
        description: "One address, comma-separated addresses, or a list. Ops <ops@example.com> works too",
      },
      subject: { type: "string", maxLength: limits.emailSubjectMaxChars, description: "Default: the start of the text" },
      text: { type: "string", description: "Default: the alert's message, the outcomes of the upstream jobs, or the scheduled time" },
    },
    required: ["to"],
    additionalProperties: false,
  },
  noop: {
    type: "object",
    description: "For job_type noop, which does nothing",
    properties: {
      duration_ms: { type: "integer", minimum: 0, maximum: limits.timeoutMaxMs, description: "How long it takes. Default: 0" },
      fail: { anyOf: [{ type: "boolean" }, { type: "integer", minimum: 0 }], description: "Fail all attempts, or this many" },
      data: { description: "Ignored" },
    },
    additionalProperties: false,
  },
} as const satisfies Readonly<Record<string, PayloadSchema>>;
