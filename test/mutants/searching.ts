// Mutants for text search, which also selects the jobs of a bulk operation.

import { mutant, type Mutant } from "./mutant.ts";

const model = "test/cluster/textsearch.test.ts";
const surveys = "test/cluster/surveys.test.ts";

export const searching: readonly Mutant[] = [
  mutant("H42e", "a label's cached count keeps a job that was set again", "test/library/campaigns.test.ts", {
    file: "src/jobs/finished/counts.ts",
    find: "if (change < 0) this.onRemoval?.(row);",
    put: "",
  }),
  mutant("H22e", "an operation ignores its search", model, {
    file: "src/cluster/answers/search/jobselector.ts",
    find: " ...searchBy(search, rights, operation.byWords),",
    put: "",
  }),
  mutant("H22e", "a search finds URLs in namespaces whose payloads the caller may not see", model, {
    file: "src/jobs/views/searchtext.ts",
    find: "!payloadsIn.includes(texts.namespace)",
    put: "payloadsIn.length === 0",
  }),
  mutant("H22e", "callers with different rights share what a search found", model, {
    file: "src/cluster/answers/search/matchcache.ts",
    find: "[payloadsIn, namespaces, jobType, queue]",
    put: "[namespaces, jobType, queue]",
  }),
  mutant("H22e", "a search builds on one for another text", model, {
    file: "src/cluster/answers/search/matchcache.ts",
    find: " && isWithin(text, each.text)",
    put: "",
  }),
  mutant("H22e", "a search trusts what it learned before a job changed", model, {
    file: "src/cluster/answers/search/namefilter.ts",
    find: "this.isKnown(part) ? this.filters[part] : undefined",
    put: "this.filters[part]",
  }),
  mutant("H22e", "a search of runs reveals jobs that the caller may not read", surveys, {
    file: "src/cluster/answers/search/jobmatch.ts",
    find: " || definitionsIn?.includes(spec.namespace) === false",
    put: "",
  }),
  mutant("H22e", "a deletion's preview searches by words, unlike the deletion", surveys, {
    file: "src/cluster/answers/search/surveys.ts",
    find: "byWords: selectsByWords(query)",
    put: "byWords: true as const",
  }),
];
