// Finds ofelia jobs in a Docker Compose file's labels, and detects ofelia's version and time zone where possible.

import { isObject } from "../../../base/values.ts";
import { recordIn, textIn, type Fields } from "../unknown-values.ts";
import { noteReporting, ofeliaJobOf, type OfeliaSettings, type OfeliaSetup } from "./ofelia.ts";
import { refuseEntry, type AddNote, type TranslationOptions, type Translations } from "./translation.ts";

/** `folder` is the name of the file's folder, which Compose takes as the project's name. */
export type ComposeFile = { readonly value: Fields; readonly text: string; readonly folder: string | undefined };

type Service = { readonly name: string; readonly fields: Fields; readonly labels: ReadonlyMap<string, string> };
type LabelledJob = { readonly kind: string; readonly name: string; readonly settings: Map<string, string> };

const RESOLVED = "import the output of `docker compose config` instead";
const LISTS = ["environment", "volume", "volumes-from"];

/** Returns false if no service has a job. */
export function readCompose(file: ComposeFile, options: TranslationOptions, into: Translations): boolean {
  const services = Object.entries(recordIn(file.value, "services")).map(([name, fields]): Service => {
    return { name, fields: recordIn(fields), labels: pairsIn(recordIn(fields)["labels"]) };
  });
  if (!services.some((service) => jobsOf(service).length > 0)) return false;
  const setup = setupOf(services.find(isOfelia), options);
  const lines = file.text.split("\n");
  for (const service of services) {
    const start = lines.findIndex((line) => /^\s+["']?([\w.-]+)["']?:\s*(?:[&#{].*)?$/.exec(line)?.[1] === service.name);
    const lineOf = (label: string): number => {
      const within = lines.findIndex((line, at) => at >= start && line.includes(label));
      return 1 + Math.max(0, within < 0 ? start : within);
    };
    for (const job of jobsOf(service)) {
      into.add({ line: lineOf(`ofelia.${job.kind}.${job.name}.`), text: job.name }, (note) => {
        return ofeliaJobOf({ ...job, settings: settingsOf(job, service, file, setup, note) }, setup, note);
      });
    }
    const global = [...service.labels.keys()].filter((label) => /^ofelia\.(?!enabled$|service$)[^.]*(?:\.[^.]*)?$/.test(label));
    noteReporting(global, (note) => into.note(lineOf(global[0] ?? ""), note));
  }
  return true;
}

/** Compose accepts both a map and a list of name=value. */
function pairsIn(value: unknown): Map<string, string> {
  if (isObject(value)) return new Map(Object.keys(value).map((name) => [name, textIn(value, name) ?? ""]));
  const items = Array.isArray(value) ? value.filter((item) => typeof item === "string") : [];
  return new Map(items.map((item) => [item.split("=", 1)[0] ?? "", item.replace(/^[^=]*=?/, "")]));
}

/**
 * Whether the service is ofelia itself. The `ofelia.service` label is built into ofelia's image, so it may not appear in the Compose file.
 * That is why the image name is checked too.
 */
function isOfelia({ fields, labels }: Service): boolean {
  return labels.get("ofelia.service") === "true" || /(?:^|\/)ofelia(?:[:@]|$)/.test(textIn(fields, "image") ?? "");
}

function setupOf(ofelia: Service | undefined, { serverZone, prefix }: TranslationOptions): OfeliaSetup {
  const minor = /mcuadros\/ofelia:v?0\.(\d+)/.exec(textIn(ofelia?.fields ?? {}, "image") ?? "")?.[1];
  const zone = pairsIn(ofelia?.fields["environment"]).get("TZ") ?? "";
  const version = minor === undefined ? undefined : Number(minor) <= 3 ? "0.3" : "0.4";
  return { version, timezone: zone === "" || zone.includes("$") ? serverZone : zone, prefix };
}

function jobsOf({ labels }: Service): LabelledJob[] {
  const jobs = new Map<string, LabelledJob>();
  for (const [label, value] of labels) {
    const [, kind, name = "", setting = ""] = /^ofelia\.([^.]+)\.([^.]+)\.(.+)$/.exec(label) ?? [];
    if (kind === undefined) continue;
    const job = jobs.get(`${kind}.${name}`) ?? { kind, name, settings: new Map() };
    job.settings.set(setting.toLowerCase(), value);
    jobs.set(`${kind}.${name}`, job);
  }
  return [...jobs.values()];
}

function settingsOf(job: LabelledJob, service: Service, file: ComposeFile, { version }: OfeliaSetup, note: AddNote): OfeliaSettings {
  const settings = new Map([...job.settings].map(([name, value]) => [name, valuesOf(name, literal(value))]));
  if (isOfelia(service)) return settings;
  if (literal(service.labels.get("ofelia.enabled") ?? "") !== "true") {
    refuseEntry(`ofelia ignores it, because the service ${service.name} lacks the label ofelia.enabled=true`);
  }
  if (job.kind === "job-exec") return settings.set("container", [containerOf(service, file, note)]);
  if (version === "0.3") refuseEntry(`ofelia 0.3 ignores it, because a ${job.kind} must be a label of ofelia's own service`);
  note(`check that it ran before: ofelia 0.3 ignores a ${job.kind} that isn't a label of its own service`);
  return settings;
}

/** Unescapes $$. Rejects $NAME and ${NAME}, because Compose fills them in from an environment that the import doesn't have. */
function literal(text: string): string {
  return text.replace(/\$(\$|\{?[A-Za-z_]\w*\}?)/g, (whole) => (whole === "$$" ? "$" : refuseEntry(`it uses ${whole}; ${RESOLVED}`)));
}

function valuesOf(name: string, text: string): string[] {
  if (!LISTS.includes(name) || !text.trimStart().startsWith("[")) return [text];
  try {
    return (JSON.parse(text) as unknown[]).map(String);
  } catch {
    return refuseEntry(`${name}: expected a JSON list like ["A=1", "B=2"]`);
  }
}

function containerOf({ name, fields }: Service, { value, folder }: ComposeFile, note: AddNote): string {
  const own = textIn(fields, "container_name");
  if (own !== undefined) return literal(own);
  const named = textIn(value, "name");
  const project =
    named ??
    folder
      ?.toLowerCase()
      .replace(/[^a-z0-9_-]/g, "")
      .replace(/^[_-]+/, "");
  if (!project) refuseEntry(`the container's name depends on the Compose project name; ${RESOLVED}`);
  const container = `${literal(project)}-${name}-1`;
  if (named === undefined) note(`the container is assumed to be ${container}, based on the file's folder; if it isn't, ${RESOLVED}`);
  return container;
}
