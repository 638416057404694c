// Owns: the mistakes that a mutant is wanted for: the traps 1 to 80 of consensus, as they befell other projects, and the timelines H1 to
// H24 that a scheduler must close (the tests name both). Whatever has no mutant has a reason here.

export const traps: readonly string[] = Array.from({ length: 80 }, (_, i) => String(i + 1));

const lettered = (rule: string, last: string): string[] =>
  Array.from({ length: last.charCodeAt(0) - 96 }, (_, i) => rule + String.fromCharCode(97 + i));

export const timelines: readonly string[] = [
  ...lettered("H1", "f"),
  ...lettered("H2", "e"),
  "H3",
  ...lettered("H4", "f"),
  ...lettered("H5", "d"),
  ...lettered("H6", "n"),
  ...lettered("H7", "g"),
  ...lettered("H8", "f"),
  ...lettered("H9", "d"),
  ...lettered("H10", "f"),
  ...lettered("H11", "d"),
  ...lettered("H12", "b"),
  ...lettered("H13", "e"),
  "H14",
  "H15",
  ...Array.from({ length: 16 }, (_, i) => `H16.${i + 1}`),
  ...lettered("H17", "g"),
  ...lettered("H18", "i"),
  ...lettered("H19", "f"),
  ...lettered("H20", "d"),
  ...lettered("H21", "b"),
  ...lettered("H22", "g"),
  ...lettered("H23", "g"),
  ...lettered("H24", "f"),
  ...lettered("H25", "h"),
  ...lettered("H26", "k"),
  ...lettered("H27", "f"),
  ...lettered("H28", "j"),
  "H28l",
  ...lettered("H29", "d"),
  ...lettered("H30", "i"),
  ...lettered("H31", "f"),
  ...lettered("H32", "d"),
  ...lettered("H33", "e"),
  ...lettered("H34", "i"),
  ...lettered("H35", "h"),
  ...lettered("H36", "h"),
  ...lettered("H37", "e"),
  ...lettered("H38", "d"),
  ...lettered("H39", "f"),
  ...lettered("H40", "e"),
  ...lettered("H41", "f"),
  ...lettered("H42", "e"),
  ...lettered("H44", "f"),
  ...lettered("H45", "e"),
  ...lettered("H46", "g"),
  ...lettered("H47", "e"),
  ...lettered("H48", "g"),
  ...lettered("H49", "g"),
  ...lettered("H50", "e"),
  ...lettered("H51", "e"),
  ...lettered("H52", "d"),
  ...lettered("H54", "c"),
  ...lettered("H55", "b"),
  ...lettered("H53", "f"),
];

/** Why there is nothing to put back. */
export const withoutMutant: Readonly<Record<string, string>> = {
  "8": "a snapshot is taken up by one batch and a new start; the core waits for no word of it",
  "67": "there are no lease reads",
  "68": "there are no lease reads",
  "H16.5": "the same as H6a: what is sent to a target leaves by apply alone",
  "H16.12": "a follower forwards a change unread; there is no code that could judge it",
};
