// Draws docs/pictures/scaling.svg from the record of scaling.ts.

import { shown } from "./figure.ts";
import { readRecord } from "./record.ts";

const PLOT = { left: 70, right: 610, top: 30, bottom: 330, workersMax: 100, rateMax: 1_000 };
const COLORS = ["#1b7f6b", "#2563a8", "#b4651a"];

type Point = { readonly members: string; readonly workers: number; readonly rate: number };

const x = (workers: number): number => Math.round(PLOT.left + ((PLOT.right - PLOT.left) * workers) / PLOT.workersMax);
const y = (rate: number): number => Math.round(PLOT.bottom - ((PLOT.bottom - PLOT.top) * rate) / PLOT.rateMax);

export function scalingPicture(): string {
  const points = (readRecord("scaling")?.figures ?? []).flatMap(({ of = "", figure, value }): Point[] => {
    const [, members, workers] = /^(\d members?), (\d+) workers?$/.exec(of) ?? [];
    return members === undefined || figure !== "completed" ? [] : [{ members, workers: Number(workers), rate: value }];
  });
  const curves = [...Map.groupBy(points, ({ members }) => members)].flatMap(([members, own], at) => [
    `<polyline class="curve" stroke="${COLORS[at]}" points="${own.map(({ workers, rate }) => `${x(workers)},${y(rate)}`).join(" ")}"/>`,
    ...own.map(({ workers, rate }) => `<circle cx="${x(workers)}" cy="${y(rate)}" r="3" fill="${COLORS[at]}"/>`),
    `<text class="key" x="630" y="${62 + 24 * at}" style="fill: ${COLORS[at]}">${members}: ${shown(own.at(-1)?.rate ?? 0)} a second</text>`,
  ]);
  const grid = [0, 1, 2, 3, 4, 5].flatMap((step) => {
    const [rate, workers] = [(step * PLOT.rateMax) / 5, (step * PLOT.workersMax) / 5];
    return [
      `<path class="grid" d="M${PLOT.left} ${y(rate)}H${PLOT.right}"/>`,
      `<text x="44" y="${y(rate) + 5}">${shown(rate)}</text><text x="${x(workers)}" y="352">${workers}</text>`,
    ];
  });
  const lines = [
    "<style>",
    "  text { font: 14px system-ui, sans-serif; fill: #13201c; text-anchor: middle; }",
    "  .key { text-anchor: start; font-weight: 600; }",
    "  .grid { stroke: #d5dedb; }",
    "  .curve { fill: none; stroke-width: 2; }",
    "</style>",
    '<rect width="840" height="390" rx="8" fill="#f7f9f8"/>',
    ...grid,
    `<path class="curve" stroke="#84938d" stroke-dasharray="5 5" d="M${x(0)} ${y(0)}L${x(PLOT.workersMax)} ${y(PLOT.rateMax)}"/>`,
    '<text class="key" x="630" y="35" style="fill: #5d6b66">what the slots allow</text>',
    ...curves,
    '<text x="340" y="376">Workers, with five slots each</text>',
    '<text x="190" y="20">Half-second jobs completed a second</text>',
  ];
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 840 390" width="840" height="390">\n  ${lines.join("\n  ")}\n</svg>\n`;
}
