// The `labels` parameter of lists: several labels with commas between them. A backslash escapes a comma or a backslash in a value.

export function joinLabels(labels: readonly string[]): string {
  return labels.map((label) => label.replaceAll(/[,\\]/g, "\\$&")).join(",");
}

export function splitLabels(text: string): string[] {
  const labels = [""];
  for (const [part, escaped] of text.matchAll(/\\([,\\])|./gs)) labels.push(part === "," ? "" : labels.pop() + (escaped ?? part));
  return labels;
}
