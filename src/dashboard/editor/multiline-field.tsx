// Owns: a field of several lines in the form of a definition, which counts as soon as it can be read.

import { useState } from "preact/hooks";
import { Area } from "./text-field.tsx";

type LinesProps<T> = {
  readonly label: string;
  readonly field: string;
  readonly hint: string;
  readonly note?: string;
  /** What is there when the form opens. */
  readonly told: string;
  /** Undefined for what can't be read. */
  readonly read: (text: string) => T | undefined;
  readonly set: (value: T) => void;
  /** What to type instead. */
  readonly odd: string;
};

export function Lines<T>({ told, read, set, odd, ...others }: LinesProps<T>) {
  const [text, type] = useState(told);
  const isOdd = read(text) === undefined;
  const put = (typed: string): void => {
    type(typed);
    const value = read(typed);
    if (value !== undefined) set(value);
  };
  return <Area {...others} value={text} set={put} odd={isOdd ? odd : undefined} />;
}
