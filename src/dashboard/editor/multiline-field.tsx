// A multi-line form field whose value is applied whenever its text parses.

import { useState } from "preact/hooks";
import { Area } from "./text-field.tsx";

type LinesProps<T> = {
  readonly label: string;
  readonly field: string;
  readonly hint: string;
  readonly note?: string;
  /** The initial text. */
  readonly told: string;
  readonly read: (text: string) => T | undefined;
  readonly set: (value: T) => void;
  /** The error message for invalid text. */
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
