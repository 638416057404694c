// Owns: all mutants, room by room.

import { access } from "./access.ts";
import { adoption } from "./adoption.ts";
import { company } from "./company.ts";
import { bulk } from "./bulk.ts";
import { callCopies } from "./call-copies.ts";
import { calendars } from "./calendars.ts";
import { chains } from "./chains.ts";
import { claims } from "./claims.ts";
import { customers } from "./customers.ts";
import { elections } from "./elections.ts";
import { verdicting } from "./endings.ts";
import { everyNode } from "./everynode.ts";
import { finished } from "./finished.ts";
import { exits } from "./exits.ts";
import { followers } from "./following.ts";
import { growing } from "./growing.ts";
import { hashes } from "./hashes.ts";
import { health } from "./health.ts";
import { hooks } from "./hooks.ts";
import { jobs } from "./jobs.ts";
import { leading } from "./leading.ts";
import { managing } from "./managed.ts";
import { progress } from "./progress.ts";
import { operating } from "./operations.ts";
import { searching } from "./searching.ts";
import { replication } from "./replication.ts";
import { restoring } from "./restoring.ts";
import { limiting } from "./sharing.ts";
import { steps } from "./steps.ts";
import { workflows } from "./workflows.ts";
import { storage } from "./storage.ts";
import { duetimes } from "./times.ts";
import { revisions } from "./revisions.ts";
import { reasons } from "./why.ts";
import { httpWorkers } from "./httpworkers.ts";
import { attaching } from "./workers.ts";
import { working } from "./working.ts";
import type { Mutant } from "./mutant.ts";
import { oneRun } from "./onerun.ts";
import { keyOrder } from "./key-order.ts";
import { largeValues } from "./large-values.ts";
import { stopping } from "./stopping.ts";
import { overruns } from "./overruns.ts";
import { series } from "./series.ts";
import { upserts } from "./upserts.ts";
import { results } from "./results.ts";
import { newStarts } from "./startnew.ts";
import { fitness } from "./fitness.ts";
import { bodies } from "./bodies.ts";
import { damage } from "./damage.ts";
import { joining } from "./joining.ts";
import { removal } from "./removal.ts";
import { erasure } from "./erasure.ts";
import { backups } from "./backups.ts";
import { lifeCycle } from "./life-cycle.ts";
import { actions } from "./actions.ts";
import { keptCounts } from "./counts.ts";
import { families } from "./families.ts";
import { targets } from "./targets.ts";
import { space } from "./space.ts";
import { workerDefinitions } from "./worker-definitions.ts";
import { defaults } from "./defaults.ts";

export const mutants: readonly Mutant[] = [
  ...elections,
  ...exits,
  ...replication,
  ...storage,
  ...hashes,
  ...health,
  ...jobs,
  ...finished,
  ...growing,
  ...restoring,
  ...leading,
  ...working,
  ...attaching,
  ...httpWorkers,
  ...overruns,
  ...workerDefinitions,
  ...stopping,
  ...keyOrder,
  ...targets,
  ...largeValues,
  ...bulk,
  ...limiting,
  ...claims,
  ...customers,
  ...followers,
  ...chains,
  ...access,
  ...company,
  ...operating,
  ...searching,
  ...managing,
  ...progress,
  ...verdicting,
  ...oneRun,
  ...duetimes,
  ...calendars,
  ...everyNode,
  ...reasons,
  ...revisions,
  ...upserts,
  ...series,
  ...hooks,
  ...lifeCycle,
  ...newStarts, ...fitness,
  ...results,
  ...steps,
  ...workflows,
  ...families,
  ...defaults,
  ...adoption,
  ...backups,
  ...bodies,
  ...damage,
  ...erasure,
  ...removal,
  ...joining,
  ...actions,
  ...keptCounts,
  ...space,
  ...callCopies,
];
