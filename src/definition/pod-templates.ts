// Names and tags of pod templates. A Kubernetes worker has a tag for each of its templates. A job that uses a template requires that
// template's tag.

export const TEMPLATE_NAME_MAX_CHARS = 53;
export const TEMPLATE_NAME = new RegExp(`^[A-Za-z0-9][\\w.-]{0,${TEMPLATE_NAME_MAX_CHARS - 1}}$`);
/** The template to use if a job doesn't specify one. */
export const DEFAULT_TEMPLATE = "default";

const PREFIX = "template:";

export function templateTag(name: string): string {
  return PREFIX + name;
}

export function isTemplateTag(tag: string): boolean {
  return tag.startsWith(PREFIX);
}
