// Finds a line that contains all of a search's terms, in one pass whatever their number (the shift-and method of Baeza-Yates and Gonnet).
// A pass for each term would take a third of a second on a large payload, if each term nearly matches everywhere.

const NEWLINE = 0x0a;

/** Each character of each term has a bit, in words of 32. No term may be empty. */
export function hasLineWithTerms(lines: string, terms: readonly string[]): boolean {
  const all = terms.join("");
  const words = Math.ceil(all.length / 32);
  const bits = (rows = 1): Int32Array => new Int32Array(rows * words);
  // Each distinct character has a row with its places. Row 0 is for all others, and for the end of a line.
  const [rowOf, places] = [new Uint16Array(2 ** 16), bits(all.length + 1)];
  for (let at = 0; at < all.length; at++) set(places, (rowOf[all.charCodeAt(at)] ||= at + 1) * words * 32 + at);
  rowOf[NEWLINE] = 0;
  const [firsts, lasts] = [bits(), bits()];
  let end = 0;
  for (const { length } of terms) {
    set(firsts, end);
    set(lasts, (end += length) - 1);
  }
  // A set bit says that its term matches up to that character: at the current place, and anywhere in this line.
  const [here, inLine] = [bits(), bits()];
  for (let at = 0; at < lines.length; at++) {
    const code = lines.charCodeAt(at);
    const row = (rowOf[code] as number) * words;
    const kept = code === NEWLINE ? 0 : -1;
    let carry = 0;
    let missing = 0;
    for (let word = 0; word < words; word++) {
      const before = here[word] as number;
      const now = ((before << 1) | carry | (firsts[word] as number)) & (places[row + word] as number);
      const seen = ((inLine[word] as number) & kept) | now;
      carry = before >>> 31;
      here[word] = now;
      inLine[word] = seen;
      missing |= (lasts[word] as number) & ~seen;
    }
    if (missing === 0) return true;
  }
  return false;
}

function set(bits: Int32Array, at: number): void {
  bits[at >>> 5] = (bits[at >>> 5] as number) | (1 << at);
}
