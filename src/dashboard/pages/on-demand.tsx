// The pages that the first load leaves out, such as the editor. They share one file, because they share most of their forms.

import { Alerts } from "./alerts.tsx";
import { Audit } from "./audit.tsx";
import { Cluster } from "./cluster.tsx";
import { Edit, New } from "./edit.tsx";
import { Forecast } from "./forecast.tsx";
import { Inbox, Mail } from "./inbox.tsx";
import { JobTypes } from "./job-types.tsx";
import { Node } from "./node.tsx";
import { People } from "./people.tsx";
import { Queues } from "./queues.tsx";
import { Secrets } from "./secrets.tsx";
import { Settings } from "./settings.tsx";
import { Wall } from "./wall.tsx";

export { Alerts, Audit, Cluster, Edit, Forecast, Inbox, JobTypes, Mail, New, Node, People, Queues, Secrets, Settings, Wall };
