export type Group = {
  name: string;
  files: string[];
  clusters: number;
  isRequired?: boolean;
  engine?: string;
  env?: Record<string, string>;
};

export const parts: Record<string, string[]>;
export function quickGroups(): Group[];
export function partGroups(part: string): Promise<Group[]>;
