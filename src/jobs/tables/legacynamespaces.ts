// Owns: the namespaces of jobs of the first version, whose classes do not tell them. Their definitions are read once after a start, slowly
// (src/cluster/answers/namespaces/legacyreader.ts). Memory of this process, not state: nothing that apply decides may read it.
// - A job of which it is not known yet is in no namespace: it is counted for nobody but those who see all.
// - A job that has taken the number of one of these since is newer, and its class tells: its generation is another one.

import { Space } from "./groups.ts";

const GENERATIONS = 0x10000;

export class FirstSpaces {
  /** All jobs up to this number are known. */
  upTo = 0;
  private readonly jobsMax: number;
  private readonly nowhere = new Space("", 0);
  private readonly spaces: Space[] = [this.nowhere];
  /** By job: the place of its namespace above, and its generation; 0 for one that is where its class says. None while all are. */
  private places: Uint32Array | undefined;

  constructor(jobsMax: number) {
    this.jobsMax = jobsMax;
  }

  /** `usual`: what its class says. */
  of(job: number, generation: number, usual: Space): Space {
    if (job > this.upTo) return this.nowhere;
    const found = this.places?.[job] ?? 0;
    return found === 0 || found % GENERATIONS !== generation ? usual : (this.spaces[Math.floor(found / GENERATIONS)] as Space);
  }

  /** A definition was read, and says another namespace than its class does. */
  add(job: number, generation: number, space: Space): void {
    this.places ??= new Uint32Array(this.jobsMax + 1);
    let place = this.spaces.indexOf(space);
    if (place < 0) place = this.spaces.push(space) - 1;
    // Of more namespaces than there are numbers for, the last ones stay where the class says.
    if (place < GENERATIONS) this.places[job] = place * GENERATIONS + generation;
  }
}
