// Detects which scheduler the input came from, and calls the matching reader. The input is either a whole file or one value from a YAML or
// JSON file.

import { basename, dirname, resolve } from "node:path";
import type { ImportedFile, SourceLine } from "../imported-jobs.ts";
import { readCompose } from "./ofelia-compose.ts";
import { dkronJobOf, isDkron } from "./dkron.ts";
import { refuseEventBridge } from "./eventbridge.ts";
import type { Fields } from "../unknown-values.ts";
import { foreignValue, isEventBridge, isOfeliaIni, isQuartzXml } from "./detect.ts";
import { cronJobOf, isCronJob } from "./kubernetes.ts";
import { readOfeliaIni } from "./ofelia-ini.ts";
import { readQuartzXml } from "./quartz-xml.ts";
import { Translations, type TranslationOptions } from "./translation.ts";

export class OtherFormats {
  private readonly translations = new Translations();
  private readonly templates = new Map<string, Fields>();
  private readonly text: string;
  private readonly folder: string | undefined;
  private readonly options: TranslationOptions;

  /** `name` is the file's path, or "standard input". */
  constructor(text: string, name: string, options: TranslationOptions) {
    this.text = text;
    this.folder = name === "standard input" ? undefined : basename(dirname(resolve(name)));
    this.options = options;
  }

  /** Reads an ofelia INI or Quartz XML file. Returns false for YAML and JSON, which go through `readValue` instead. */
  readWhole(): boolean {
    const read = isOfeliaIni(this.text) ? readOfeliaIni : isQuartzXml(this.text) ? readQuartzXml : undefined;
    read?.(this.text, this.options, this.translations);
    return read !== undefined;
  }

  /** Translates a value in another scheduler's format. Returns false if the format isn't recognized. */
  readValue(value: Fields, origin: SourceLine): boolean {
    const { translations, options, text, folder } = this;
    if ("job_type" in value) return false;
    if (isCronJob(value)) translations.add(origin, (note) => cronJobOf(value, options, note, this.templates));
    else if (isDkron(value)) translations.add(origin, (note) => dkronJobOf(value, options, note));
    else if (isEventBridge(value)) translations.add(origin, () => refuseEventBridge(value));
    else if (!readCompose({ value, text, folder }, options, translations)) {
      const reason = foreignValue(value);
      if (reason === undefined) return false;
      translations.refuse(origin, reason);
    }
    return true;
  }

  brought(): ImportedFile {
    return { ...this.translations.brought(), ...(this.templates.size > 0 && { templates: Object.fromEntries(this.templates) }) };
  }
}
