// API types for job revisions.

import type { Static } from "typebox";
import type * as schemas from "../api/revisions/schemas.ts";

/** `from` or `to` is absent if the field wasn't set. `hidden` means the payload changed, but you lack permission to see it. */
export type RevisionChange = JobDiff["changes"][number];

/** `more` is the number of changed fields that aren't listed. */
export type RevisionChanges = Pick<JobDiff, "changes" | "more">;

export type JobRevision = JobRevisions["revisions"][number];

export type JobRevisions = Static<typeof schemas.revisionsResponse>;

export type JobDiff = Static<typeof schemas.diffResponse>;
