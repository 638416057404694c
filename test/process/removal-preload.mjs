// Loaded into the nodes of removal.test.ts. Days of history expire without a day of running in between.

import { limits } from "../../dist/limits.js";

Object.assign(limits, { historyDropEveryMs: 0, stateUpkeepMs: 200 });
