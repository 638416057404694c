// What the API answers about a job's revisions.

import type { Static } from "typebox";
import type * as schemas from "../api/revisions/schemas.ts";

/** `from` or `to` is missing where the field wasn't set. `hidden`: the payload changed, and you may not see how. */
export type RevisionChange = JobDiff["changes"][number];

/** `more`: how many further fields differ. */
export type RevisionChanges = Pick<JobDiff, "changes" | "more">;

export type JobRevision = JobRevisions["revisions"][number];

export type JobRevisions = Static<typeof schemas.revisionsAnswer>;

export type JobDiff = Static<typeof schemas.diffAnswer>;
