type Group = { name: string; files: string[] };

export const parts: Record<string, string[]>;
export function quickGroups(): Group[];
export function partGroups(part: string): Group[];
