// Takes a reading under Next.js. If storing it fails, the sensor gets a 500 and sends it again.

export async function POST(request) {
  await globalThis.gateway.store(await request.json());
  return new Response(null, { status: 202 });
}
