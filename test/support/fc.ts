// Owns: fast-check as the tests use it: lists are as long as their test says they may be. By itself it makes lists of ten at most, and what
// only comes with a hundred is then never seen.

import * as fc from "fast-check";
import { SEED } from "./seeds.ts";

fc.configureGlobal({ ...fc.readConfigureGlobal(), defaultSizeToMaxWhenMaxSpecified: true, seed: SEED });

export default fc;
