// The pages that the first load leaves out, such as the editor. They share one file, because they share most of their forms.

import { Alerts } from "./alerts.tsx";
import { Audit } from "./audit.tsx";
import { Edit, New } from "./edit.tsx";
import { Forecast } from "./forecast.tsx";
import { Inbox, Mail } from "./inbox.tsx";
import { People } from "./people.tsx";
import { Queues } from "./queues.tsx";
import { Secrets } from "./secrets.tsx";
import { Settings } from "./settings.tsx";
import { Wall } from "./wall.tsx";

export { Alerts, Audit, Edit, Forecast, Inbox, Mail, New, People, Queues, Secrets, Settings, Wall };
