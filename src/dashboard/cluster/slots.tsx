// A gauge that shows how many of a node's slots are busy, drawn as a row of small triangles.

const TEETH = 32;

export function Slots({ busy, of }: { readonly busy: number; readonly of: number }) {
  const teeth = Math.min(TEETH, of);
  const lit = of === 0 ? 0 : Math.ceil((teeth * Math.min(busy, of)) / of);
  const tooth = (i: number): string => `M${6 * i} 12L${6 * i + 5} 0V12z`;
  const path = (from: number, until: number): string => Array.from({ length: until - from }, (_, i) => tooth(from + i)).join("");
  return (
    <svg class="slots" viewBox="0 0 192 12" role="img" aria-label={`${busy} of ${of} slots busy`}>
      <path class="live" d={path(0, lit)} />
      <path class="none" d={path(lit, teeth)} />
    </svg>
  );
}
