// A page driver with the same interface for a real browser and a simulated DOM.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { IFetchInterceptor } from "happy-dom";
import type { Page as Tab } from "playwright-core";
import { underLoad } from "../support/load.ts";
import { root, until } from "../support/processes.ts";

export const WITHIN_MS = 60_000;

/** Selects the topmost layer: the open dialog, or else the page. A dialog with a heading opens a frame late, so wait for that one. */
const FRONT = ":is(dialog[open], body:not(:has(dialog[open], dialog[aria-labelledby])))";

const escapeRegExp = (words: string): string => words.replace(/[.*+?^${}()|[\]\\]/g, "\\$&");

export abstract class Page {
  abstract open(address: string): Promise<unknown>;
  abstract text(): Promise<string>;
  /** Clicks the first button, link or summary whose text starts with `words`. */
  abstract press(words: string): Promise<void>;
  /** Sets the value of the `<input>` or `<select>` that has this label. */
  abstract write(label: string, text: string): Promise<void>;
  abstract count(selector: string): Promise<number>;

  async sees(wanted: RegExp): Promise<string> {
    let text = "";
    return until(`the page says ${wanted}`, WITHIN_MS, async () => {
      text = (await this.text()).replace(/\s+/g, " ");
      return wanted.test(text) && text;
    }).catch((error: Error) => {
      throw new Error(`${error.message}; it says: ${text.slice(0, 2_000)}`);
    });
  }
}

export class BrowserPage extends Page {
  readonly tab: Tab;
  readonly api: string;

  constructor(tab: Tab, api: string) {
    super();
    this.tab = tab;
    this.api = api;
    tab.setDefaultTimeout(underLoad(WITHIN_MS));
  }

  open(address: string): Promise<unknown> {
    return this.tab.goto(`${this.api}${address}`);
  }

  text(): Promise<string> {
    return this.tab.locator("body").innerText();
  }

  async press(words: string): Promise<void> {
    const buttons = this.tab.locator(`${FRONT} :is(button, a, summary):not([aria-disabled="true"])`);
    const button = buttons.filter({ hasText: new RegExp(`^\\s*${escapeRegExp(words)}`) }).first();
    await button.waitFor({ state: "attached" });
    const closedMenu = button.locator("xpath=ancestor::div/parent::details[contains(@class, 'menu') and not(@open)]/summary");
    if ((await closedMenu.count()) > 0) await closedMenu.click();
    await button.click();
  }

  async write(label: string, text: string): Promise<void> {
    const labels = this.tab.locator(`${FRONT} label`).filter({ hasText: new RegExp(`^\\s*${escapeRegExp(label)}`) });
    const field = labels.first().locator("input, select, textarea");
    await field.waitFor({ state: "attached" });
    for (const fold of await field.locator("xpath=ancestor::details[not(@open)]/summary").all()) await fold.click();
    if ((await field.evaluate((element) => element.tagName)) === "SELECT") await field.selectOption(text);
    else await field.fill(text);
  }

  count(selector: string): Promise<number> {
    return this.tab.locator(selector).count();
  }
}

/** happy-dom finds a module's imports with regular expressions, which fail on minified code. So it gets the modules as one plain script. */
async function withoutModules(): Promise<IFetchInterceptor> {
  const { build } = await import("esbuild");
  const folder = join(root, "dist", "dashboard");
  const html = readFileSync(join(folder, "index.html"), "utf8").replace('type="module"', "defer");
  const entryPoints = [join(folder, /main-\w+\.js/.exec(html)?.[0] ?? "")];
  const { outputFiles } = await build({ entryPoints, bundle: true, write: false, format: "iife", minifyWhitespace: true });
  return {
    beforeAsyncRequest: async ({ request, window }) => {
      if (request.url.includes("/api/")) return undefined;
      return new window.Response(request.url.endsWith(".js") ? outputFiles[0]?.text : html);
    },
  };
}

/** A simulated DOM for machines without a browser. It renders nothing. */
export async function pageWithoutBrowser(t: TestContext, api: string): Promise<Page> {
  const { Browser } = await import("happy-dom");
  // Add TextDecoderStream, which happy-dom lacks. Otherwise the page gets no live updates and soon disables its buttons.
  const navigation = { beforeContentCallback: (window: object): void => void Object.assign(window, { TextDecoderStream }) };
  const fetch = { interceptor: await withoutModules() };
  const settings = { navigation, fetch, enableJavaScriptEvaluation: true, suppressInsecureJavaScriptEnvironmentWarning: true };
  const browser = new Browser({ settings });
  t.after(() => browser.close());
  const tab = browser.newPage();
  const run = (script: string): unknown => tab.evaluate(script);
  const does = (what: string, script: string): Promise<unknown> => until(what, WITHIN_MS, () => run(`(() => { ${script} })()`) === true);
  const find = (selector: string, words: string): string =>
    `[...(document.querySelector("dialog[open]") ?? document).querySelectorAll("${selector}")]
      .find((each) => each.textContent.trim().startsWith(${JSON.stringify(words)}))`;
  return new (class extends Page {
    open = (address: string): Promise<unknown> => tab.goto(`${api}${address}`);
    text = async (): Promise<string> => String(run("document.body.textContent"));
    count = async (selector: string): Promise<number> => Number(run(`document.querySelectorAll(${JSON.stringify(selector)}).length`));

    async press(words: string): Promise<void> {
      await does(
        `there is ${words} to press`,
        `const it = ${find("button, a, summary", words)};
        if (it === undefined || it.getAttribute("aria-disabled") === "true") return false;
        it.click();
        return true;`,
      );
    }

    async write(label: string, text: string): Promise<void> {
      await does(
        `there is a field ${label}`,
        `const field = ${find("label", label)}?.querySelector("input, select, textarea");
        if (field === null || field === undefined) return false;
        field.value = ${JSON.stringify(text)};
        for (const type of ["input", "change"]) field.dispatchEvent(new Event(type, { bubbles: true }));
        return true;`,
      );
    }
  })();
}
