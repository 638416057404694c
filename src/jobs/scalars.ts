// The formats in which the state's scalar fields are stored.

import { ByteReader } from "../base/bytes.ts";
import { PawlError } from "../base/errors.ts";

/** State version 1 uses the first format. Later versions append settings to it. */
export const SCALARS_FORMAT = 2;
export const SETTINGS_FORMAT = 3;

export function checkFormat(format: number): void {
  if (format === SCALARS_FORMAT || format === SETTINGS_FORMAT) return;
  throw new PawlError("too_new", `another version of Pawl stored the state in format ${format}; upgrade this node. Its data is intact`);
}

/** Reads a stored state's version without loading the state. */
export function versionIn(scalars: Uint8Array): number {
  const input = readerAtClock(scalars);
  for (let counters = 0; counters < 5; counters++) input.f64();
  for (let counts = 0; counts < 3; counts++) input.u32();
  return input.u32();
}

/** Reads the time of a stored state's newest entry. */
export function clockIn(scalars: Uint8Array): number {
  return readerAtClock(scalars).f64();
}

function readerAtClock(scalars: Uint8Array): ByteReader {
  const input = new ByteReader(scalars);
  checkFormat(input.u8());
  for (let names = 0; names < 2; names++) input.string();
  input.u8();
  for (let sizes = 0; sizes < 2; sizes++) input.u32();
  return input;
}
