import { testPawl } from "pawl/testing";
import { beforeEach, expect, test, vi } from "vitest";
import { buildApp } from "../src/app.ts";
import { jobs } from "../src/jobs.ts";
import { scanAlbum } from "../src/services.ts";

vi.mock("../src/services.ts");
beforeEach(() => void vi.resetAllMocks());

type App = Awaited<ReturnType<typeof buildApp>>;
const headers = { "content-type": "application/x-www-form-urlencoded" };
const press = (app: App, form: string) => app.inject().post("/admin").headers(headers).body(`queue=shop:scans&action=${form}`);
const scansOn = async (app: App) => (await app.inject("/admin")).body.split("<h2>shop:scans</h2>")[1];

test("a paused queue holds its jobs, and can be emptied", async () => {
  await using pawl = await testPawl({ jobs, namespace: "shop" });
  const app = await buildApp(pawl);
  await press(app, "pause");
  for (const album of ["rome", "oslo"]) await app.inject().post(`/albums/${album}/scan`);
  await pawl.advance("1m");
  expect(await scansOn(app)).toMatch(/2 waiting[^]*Paused by/);
  await press(app, "empty");
  await press(app, "resume");
  await app.inject().post("/albums/bern/scan");
  await pawl.advance("1m");
  expect(scanAlbum).toHaveBeenCalledExactlyOnceWith("bern");
});

test("a limit applies to the next runs", async () => {
  await using pawl = await testPawl({ jobs, namespace: "shop" });
  vi.mocked(scanAlbum).mockImplementation(() => pawl.delay("10m"));
  const app = await buildApp(pawl);
  expect((await press(app, "limit&concurrency=-1")).statusCode).toBe(400);
  await press(app, "limit&concurrency=2");
  for (const album of ["rome", "oslo", "bern"]) await app.inject().post(`/albums/${album}/scan`);
  await pawl.advance("1m");
  expect(await scansOn(app)).toContain("1 waiting, 2 running");
  await press(app, "limit&concurrency=");
  await pawl.advance("1m");
  expect(await scansOn(app)).toContain("0 waiting, 3 running");
  await pawl.advance("10m");
});

test("failures are shown as text, and can be retried, run again and dismissed", async () => {
  vi.mocked(scanAlbum).mockRejectedValue(new Error("<b> is unreadable"));
  await using pawl = await testPawl({ jobs, namespace: "shop" });
  const app = await buildApp(pawl);
  await app.inject().post("/albums/rome/scan");
  await pawl.advance();
  expect(await scansOn(app)).toContain("1 retrying");
  await press(app, "retry");
  await pawl.advance();
  expect(scanAlbum).toHaveBeenCalledTimes(2);
  await pawl.advance("1m");
  expect(await scansOn(app)).toMatch(/1 failed[^]*<li>scan rome: .*&#60;b&#62; is unreadable/);
  await press(app, "redrive");
  await pawl.advance("1m");
  expect(scanAlbum).toHaveBeenCalledTimes(6);
  await press(app, "dismiss");
  expect(await scansOn(app)).toContain("0 failed");
});

test("the newest 20 completed jobs come first, with a link to older ones", async () => {
  await using pawl = await testPawl({ jobs, namespace: "shop" });
  const app = await buildApp(pawl);
  for (let album = 1; album <= 21; album++) {
    await app.inject().post(`/albums/${album}/scan`);
    await pawl.advance("1s");
  }
  const page = (await scansOn(app)) ?? "";
  expect(page).toMatch(/21 completed[^]*Attempts<tr><td>scan 21<.*scan 2<[^/]*\/table>/);
  const older = /href="(.*)">Older/.exec(page)?.[1]?.replace("&#38;", "&") ?? "";
  expect((await app.inject(older)).body.match(/scan \d+/g)).toEqual(["scan 1"]);
});
