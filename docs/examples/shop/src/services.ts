// Stand-ins for your email provider, search index and so on. Each call is printed, or posted to SERVICES_URL if that is set.

import { context, propagation } from "@opentelemetry/api";

async function post(service: string, data: object, signal: AbortSignal | null = null): Promise<Response> {
  const url = process.env.SERVICES_URL;
  if (url === undefined) {
    console.log(service, data);
    return new Response();
  }
  const headers = { "content-type": "application/json" };
  propagation.inject(context.active(), headers);
  return fetch(`${url}/${service}`, { method: "POST", headers, body: JSON.stringify(data), signal });
}

async function call(service: string, data: object): Promise<void> {
  const response = await post(service, data);
  if (!response.ok) throw new Error(`${service} responded with ${response.status}`);
}

export const sendEmail = (to: string, subject: string) => call("email", { to, subject });
export const updateIndex = (doc: string, version: number) => call("index", { doc, version });
export const exportMonth = (year: number, month: number) => call("export", { year, month });
export const saveAlbum = (album: string, thumbnails: string[]) => call("album", { album, thumbnails });
export const scanAlbum = (album: string) => call("scan", { album });
export const markBroken = (album: string, error: string) => call("broken", { album, error });
export const emptyTrash = () => call("trash", {});
export const charge = (order: string, key: string) => call("charge", { order, key });
export const refundUnlessShipped = (order: string, key: string) => call("refund", { order, key });
export const pack = (order: string, key: string) => call("pack", { order, key });
export const ship = (order: string, key: string) => call("ship", { order, key });
export const sendInvoice = (order: string, key: string) => call("invoice", { order, key });
export const postToCrm = (email: string, signal: AbortSignal) => post("crm", { email }, signal);

export async function makeThumbnail(image: string): Promise<string> {
  await call("thumbnail", { image });
  return `small/${image}`;
}
