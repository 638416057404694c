// The shop's jobs. The web server imports them to enqueue them, and the worker to run them.

import { defineJob, GiveUp, Retry, type JobContext } from "pawl-jobs";
import { z } from "zod";
import { order, parcel, renew } from "./orders.ts";
import { emptyTrash, exportMonth, makeThumbnail, markBroken, postToCrm, saveAlbum, scanAlbum, sendEmail, updateIndex } from "./services.ts";

export const welcome = defineJob("welcome", {
  input: z.object({ email: z.email() }),
  retry: { attempts: 10 },
  run: ({ email }) => sendEmail(email, "Welcome"),
});

export const digest = defineJob("digest", {
  run: ({ email }: { email: string }) => sendEmail(email, "Your digest"),
});

export const remind = defineJob("remind", {
  run: ({ email, title }: { email: string; title: string }) => sendEmail(email, title),
});

export const reindex = defineJob("reindex", {
  run: ({ doc, version }: { doc: string; version: number }) => updateIndex(doc, version),
});

export const exportOrders = defineJob("export-orders", {
  async run({ year }: { year: number }, ctx) {
    for (let month = 1; month <= 12; month++) {
      await exportMonth(year, month);
      ctx.progress({ month });
    }
    return { url: `/files/${year}.csv` };
  },
});

export const resize = defineJob("resize", { run: (image: string) => makeThumbnail(image) });

export const publish = defineJob("publish", {
  run({ key }: { key: string }, { upstream }: JobContext<typeof resize>) {
    if (upstream.some((item) => item.resultOmitted)) throw new GiveUp("some thumbnails' results are missing");
    return saveAlbum(key, upstream.flatMap((item) => item.result ?? []));
  },
});

export const syncContact = defineJob("sync-contact", {
  retry: { attempts: 10 },
  async run({ email }: { email: string }, ctx) {
    const response = await postToCrm(email, ctx.signal);
    if (response.status === 429) throw new Retry({ after: response.headers.get("retry-after") });
    if (response.status === 404) throw new GiveUp("no such contact");
    if (!response.ok) throw new Error(`the CRM responded with ${response.status}`);
  },
});

export const scan = defineJob("scan", {
  unique: "unfinished",
  run: ({ album }: { album: string }) => scanAlbum(album),
  onFailure: ({ album }, { error }) => markBroken(album, error),
});

export const cleanUp = defineJob("clean-up", { run: () => emptyTrash() });

export const jobs = [welcome, digest, remind, reindex, exportOrders, resize, publish, syncContact, scan, cleanUp, order, parcel, renew];
