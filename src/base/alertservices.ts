// Request body templates for the chat and paging services that alerts support.
// - Each alert stores a copy of its template. A node adds details to a message only if it recognizes that copy (worker/alerts/webhook.ts).
//   So if you change a template, existing alerts lose those details.
// - Use only placeholders that every released version fills in.

export const serviceBodies = {
  /**
   * For a Slack incoming webhook. The text is sent as plain_text, so <, > and & need no escaping. The sender escapes the title.
   */
  slack: () => ({ text: "{{title}}", blocks: [{ type: "section", text: { type: "plain_text", text: "{{text}}", emoji: false } }] }),

  /** For a workflow triggered by "When a Teams webhook request is received". Uses a TextRun so that Markdown isn't interpreted. */
  teams: () => ({
    type: "message",
    attachments: [
      {
        contentType: "application/vnd.microsoft.card.adaptive",
        contentUrl: null,
        content: {
          $schema: "http://adaptivecards.io/schemas/adaptive-card.json",
          type: "AdaptiveCard",
          version: "1.2",
          body: [
            { type: "RichTextBlock", inlines: [{ type: "TextRun", text: "{{title}}", weight: "bolder", size: "medium" }] },
            { type: "RichTextBlock", inlines: [{ type: "TextRun", text: "{{text}}" }] },
          ],
        },
      },
    ],
  }),

  /** Disables mentions, so the text can't ping anyone. */
  discord: () => ({ content: "{{text}}", allowed_mentions: { parse: [] } }),

  /** `key` is an Events API v2 integration key. The sender sets the action and dedup key (worker/alerts/webhook.ts). */
  pagerduty: (key: unknown) => ({
    routing_key: key,
    event_action: "trigger",
    dedup_key: "{{execution_id}}",
    payload: { summary: "{{title}}", source: "pawl", severity: "{{severity}}", custom_details: { text: "{{text}}" } },
  }),
} as const satisfies Record<string, (key: unknown) => object>;

export type Service = keyof typeof serviceBodies;

const DISCORD = /^(https:\/\/(?:(?:ptb|canary)\.)?discord(?:app)?\.com\/api\/)(?:v(\d+)\/)?(?=webhooks\/)/i;

export function isDiscordUrl(url: string): boolean {
  return DISCORD.test(url);
}

/** Before v8, Discord's API gives Retry-After in milliseconds, so we switch those URLs to v10. A URL with no version means v6. */
export function withDiscordVersion(url: string): string {
  return url.replace(DISCORD, (whole, api: string, version = "6") => (Number(version) < 8 ? `${api}v10/` : whole));
}

/** Whether Slack reads markup in what is posted there. The variables of its workflows are plain text. */
export function isSlackUrl(url: string): boolean {
  return /^https:\/\/(?:hooks\.slack(?:-gov)?\.com\/services|slack(?:-gov)?\.com\/api)\//i.test(url);
}
