// Counts the work of searches for due times. Users choose what a search costs, so a walk through many due times is bounded by this count
// and not by their number. Unlike a clock, the count is the same on a busy machine.

/** A step is about the work of testing one day against a rule. Readers compare the total before and after. */
export const searches = { steps: 0 };
