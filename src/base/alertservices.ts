// The request bodies of the chat and paging services that alerts can go to, and Discord's addresses.
// Stored alerts contain these bodies, and a node recognizes them when it sends a message (worker/alerts/webhook.ts). If you change one,
// the stored alerts lose their details. They use only places that every released Pawl fills.

export const serviceBodies = {
  /** An incoming webhook. Only a plain_text object shows <, > and & as they are; the title has none of them. */
  slack: () => ({ text: "{{title}}", blocks: [{ type: "section", text: { type: "plain_text", text: "{{text}}", emoji: false } }] }),

  /** A workflow that begins "when a Teams webhook request is received". A TextRun has no Markdown. */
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

  /** Nobody is mentioned, whatever the text says. */
  discord: () => ({ content: "{{text}}", allowed_mentions: { parse: [] } }),

  /** `key`: of an integration with the Events API v2. The sender sets the action and dedup key (worker/alerts/pagerduty.ts). */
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

/** Discord hands out URLs without a version, which means version 6. Before version 8, Retry-After is in milliseconds. */
export function withDiscordVersion(url: string): string {
  return url.replace(DISCORD, (whole, api: string, version = "6") => (Number(version) < 8 ? `${api}v10/` : whole));
}
