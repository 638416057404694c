// Owns: giving back to the system what the C library keeps of memory that was freed. glibc keeps free pages that lie between others, for
// each thread apart: after a million jobs were submitted that was more than they take. Only a call gives them back, which Node has not.
// - Where there is no such library, or no way to call it, memory stays as it is.

/** A thread of libuv's does it; whoever asks for memory meanwhile may wait for some hundredths of a second. */
export async function giveBackFreed(): Promise<void> {
  if (process.platform !== "linux") return;
  const trim = await trimOf().catch(() => undefined);
  if (trim !== undefined) await new Promise<void>((resolve) => void trim.async(0, () => resolve()));
}

type Trim = { readonly async: (pad: number, done: () => void) => void };

let loaded: Promise<Trim> | undefined;

function trimOf(): Promise<Trim> {
  loaded ??= import("koffi").then(({ default: library }) => library.load(null).func("int malloc_trim(size_t pad)"));
  return loaded;
}
