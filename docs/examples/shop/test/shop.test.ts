import { testPawl } from "pawl/testing";
import { beforeEach, expect, test, vi } from "vitest";
import { buildApp } from "../src/app.ts";
import { exportOrders, jobs, syncContact } from "../src/jobs.ts";
import { declareSchedules } from "../src/schedules.ts";
import { emptyTrash, makeThumbnail, markBroken, postToCrm, saveAlbum, scanAlbum, sendEmail, updateIndex } from "../src/services.ts";

vi.mock("../src/services.ts");
beforeEach(() => void vi.resetAllMocks());

const userId = "42";
const email = "ann@example.com";
const now = "2027-03-27T00:00:00Z";

test("the welcome email goes out after ten minutes", async () => {
  await using pawl = await testPawl({ jobs });
  const app = await buildApp(pawl);
  await app.inject().post("/signup").body({ userId, email });
  await pawl.advance("9m");
  expect(sendEmail).not.toHaveBeenCalled();
  await pawl.advance("1m");
  expect(sendEmail).toHaveBeenCalledExactlyOnceWith(email, "Welcome");
});

test("the digest stays at 08:00 through daylight saving time and a move to Tokyo", async () => {
  await using pawl = await testPawl({ jobs, now });
  const app = await buildApp(pawl);
  await app.inject().put("/digest").body({ userId, email, timezone: "Europe/Berlin" });
  await pawl.advance("2d");
  await app.inject().put("/digest").body({ userId, email, timezone: "Asia/Tokyo" });
  expect((await app.inject().put("/digest").body({ userId, email, timezone: "Mars/Olympus" })).statusCode).toBe(400);
  await pawl.advance("1d");
  const times = (await pawl.runs()).map((run) => run.start_time);
  expect(times).toEqual(["2027-03-27T07:00:00.000Z", "2027-03-28T06:00:00.000Z", "2027-03-29T23:00:00.000Z"]);
});

test("a reminder moves with its event, and is cancelled with it", async () => {
  await using pawl = await testPawl({ jobs, now });
  const app = await buildApp(pawl);
  await app.inject().put("/events/1").body({ userId, email, title: "Lunch", start: "2027-03-27T12:00:00Z" });
  await app.inject().put("/events/1").body({ userId, email, title: "Dinner", start: "2027-03-27T19:00:00Z" });
  await app.inject().put("/events/2").body({ userId, email, title: "Tea", start: "2027-03-27T16:00:00Z" });
  await app.inject().delete("/events/2");
  await pawl.advanceTo("2027-03-27T18:59:00Z");
  expect(sendEmail).not.toHaveBeenCalled();
  await pawl.advance("1m");
  expect(sendEmail).toHaveBeenCalledExactlyOnceWith(email, "Dinner");
});

test("a recurring event's reminders keep their local time", async () => {
  await using pawl = await testPawl({ jobs, now });
  const app = await buildApp(pawl);
  const rrule = ["DTSTART:20270327T120000", "RRULE:FREQ=DAILY;COUNT=2"];
  await app.inject().put("/events/1/series").body({ userId, email, title: "Lunch", rrule, timezone: "Europe/Berlin" });
  await pawl.advance("7d");
  expect((await pawl.runs()).map((run) => run.start_time)).toEqual(["2027-03-27T10:50:00.000Z", "2027-03-28T09:50:00.000Z"]);
});

test("a document is indexed once a minute while it is edited, and once afterwards", async () => {
  await using pawl = await testPawl({ jobs });
  const app = await buildApp(pawl);
  for (let version = 1; version <= 20; version++) {
    await app.inject().put("/docs/faq").body({ version });
    await pawl.advance("4s");
  }
  await pawl.advance("1s");
  expect(vi.mocked(updateIndex).mock.calls).toEqual([["faq", 15], ["faq", 20]]);
});

test("an export reports its progress and returns a URL", async () => {
  await using pawl = await testPawl({ jobs });
  const onProgress = vi.fn();
  const job = await pawl.enqueue(exportOrders, { year: 2026 });
  const { url } = await job.result({ timeout: "30s", onProgress });
  expect(url).toBe("/files/2026.csv");
  expect(onProgress).toHaveBeenLastCalledWith({ month: 12 });
});

test("an album is published without the image that keeps failing", async () => {
  vi.mocked(makeThumbnail).mockImplementation(async (image) => (image === "bad" ? Promise.reject(new Error("corrupt")) : `small/${image}`));
  await using pawl = await testPawl({ jobs });
  const app = await buildApp(pawl);
  await app.inject().put("/albums/rome").body(["a", "bad", "c"]);
  await pawl.advance();
  expect(saveAlbum).not.toHaveBeenCalled();
  await pawl.advance("1m");
  expect(saveAlbum).toHaveBeenCalledExactlyOnceWith("rome", ["small/a", "small/c"]);
});

test("a 429 is retried when Retry-After says, and a 404 never", async () => {
  vi.mocked(postToCrm)
    .mockResolvedValueOnce(new Response(null, { status: 429, headers: { "retry-after": "120" } }))
    .mockResolvedValue(new Response(null, { status: 404 }));
  await using pawl = await testPawl({ jobs });
  const job = await pawl.enqueue(syncContact, { email });
  await pawl.advance("119s");
  expect(postToCrm).toHaveBeenCalledTimes(1);
  await pawl.advance("1s");
  await expect(job.result()).rejects.toThrow("no such contact");
});

test("an album is scanned once at a time, and marked as broken after the last attempt", async () => {
  vi.mocked(scanAlbum).mockRejectedValue(new Error("unreadable"));
  await using pawl = await testPawl({ jobs, namespace: "shop" });
  const app = await buildApp(pawl);
  await app.inject().post("/albums/rome/scan");
  await app.inject().post("/albums/rome/scan");
  await pawl.advance("1m");
  expect(scanAlbum).toHaveBeenCalledTimes(3);
  expect(markBroken).toHaveBeenCalledExactlyOnceWith("rome", expect.stringContaining("unreadable"));
});

test("the trash is emptied once a night, however many workers have started", async () => {
  await using pawl = await testPawl({ jobs, now });
  await declareSchedules(pawl, 1);
  await declareSchedules(pawl, 2);
  await pawl.advance("2d");
  expect(emptyTrash).toHaveBeenCalledTimes(2);
});
