// Next.js calls this once, when the server starts. Stored jobs then run without waiting for a first request.

export async function register() {
  if (process.env.NEXT_RUNTIME === "nodejs") {
    const { startGateway } = await import("./gateway.js");
    globalThis.gateway ??= await startGateway();
  }
}
