// Accessibility and layout checks: screen readers, both themes, phones and zoom.

import { AxeBuilder } from "@axe-core/playwright";
import type { BrowserPage } from "./browsing.ts";

const DESKTOP = { width: 1280, height: 900 };
/**
 * The viewport widths to test. The first two are phones, and the third is a 1,280 px window at 200% zoom. The rest are larger windows,
 * including one that is just wide enough to show table columns.
 */
const WIDTHS_PX = [320, 390, 640, 721, 861, 1024, 1360];
/** The top bar may take up two rows. */
const BAR_MAX_PX = 100;

const MOVING = `[...document.querySelectorAll("*")].map((each) => getComputedStyle(each))
  .filter(({ transitionDuration: time, animationName: name }) => /[1-9]/.test(time) || name !== "none").length`;

/** Selects the top bar, except while it shows "Not live". That notice can appear on a busy machine and adds a row on phones. */
const BAR = `document.querySelector(".bar:not(:has(.tools .down))")`;
const SIZES = `[document.documentElement.scrollWidth - innerWidth, ${BAR}?.offsetHeight ?? 0]`;

const TOO_WIDE = `[...document.querySelectorAll("main :is(table, h1, p, li)")]
  .filter((each) => each.getBoundingClientRect().right > innerWidth).map((each) => each.textContent.slice(0, 200)).join(" | ")`;

async function axeOn(page: BrowserPage, rules: readonly string[] = []): Promise<readonly string[]> {
  const only: { runOnly?: string[] } = rules.length === 0 ? {} : { runOnly: [...rules] };
  const axe = new AxeBuilder({ page: page.tab }).setLegacyMode().options({ resultTypes: ["violations"], ...only });
  const { violations } = await axe.analyze();
  return violations.map(({ id, help, nodes }) => `${id}: ${help}: ${nodes.map(({ html }) => html.slice(0, 200)).join(" ")}`);
}

/** Returns the accessibility and layout problems on the current page. */
export async function findingsOn(page: BrowserPage): Promise<readonly string[]> {
  const { tab } = page;
  const found = [...(await axeOn(page))];
  await tab.emulateMedia({ colorScheme: "dark" });
  found.push(...(await axeOn(page, ["color-contrast"])).map((text) => `dark: ${text}`));
  await tab.emulateMedia({ colorScheme: "light" });
  for (const width of WIDTHS_PX) {
    await tab.setViewportSize({ ...DESKTOP, width });
    const [over, bar] = await tab.evaluate<[number, number]>(SIZES);
    if (over > 0) found.push(`${over} px wider than a window of ${width} px: ${String(await tab.evaluate(TOO_WIDE))}`);
    if (bar > BAR_MAX_PX) found.push(`the top bar is ${bar} px high in a window of ${width} px`);
  }
  await tab.setViewportSize(DESKTOP);
  await tab.emulateMedia({ reducedMotion: "reduce" });
  const moving = Number(await tab.evaluate(MOVING));
  if (moving > 0) found.push(`${moving} elements move for who wants less motion`);
  await tab.emulateMedia({ reducedMotion: "no-preference" });
  return found;
}

/**
 * Checks the overview for accessibility and layout problems while the next run is due tomorrow. That is when the overview's rows are
 * longest.
 */
export async function findingsBeforeMidnight(page: BrowserPage): Promise<readonly string[]> {
  const at = new Date(new Date().setUTCHours(24, 8, 0, 0)).toISOString();
  const isForecast = ({ pathname }: URL): boolean => pathname === "/api/v1/forecast";
  await page.tab.route(isForecast, async (route) => {
    const real = (await (await route.fetch()).json()) as object;
    await route.fulfill({ json: { ...real, steps: [{ at, count: 1_000_000 }], busiest: [] } });
  });
  await page.open("/");
  await page.sees(/Upcoming.*00:08.*1,000,000/);
  const found = await findingsOn(page);
  await page.tab.unrouteAll({ behavior: "wait" });
  return found;
}
