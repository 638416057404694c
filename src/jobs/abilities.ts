// Abilities as bits. The entry that starts an attempt marks the run with what its node has declared for the type, and marks add up (H37).

import { abilities, splitAbilityType, type Ability } from "../base/abilities.ts";
import type { NodeOffer } from "./tables/nodes.ts";
import { supports } from "../base/state-versions.ts";

export const abilityBit = Object.fromEntries(abilities.map((name, at) => [name, 1 << at])) as Readonly<Record<Ability, number>>;
export const HOOK_BITS = abilityBit.onFailure | abilityBit.onCancel;
/** A run with one of these marks continues only on a node that has the same ability. */
export const BINDING_BITS = abilityBit.workflow;
/** Marks a run that became a workflow at its first step. No node declares it, and any node with steps can continue the run. */
export const PROMOTED_BIT = 1 << 4;

const byOffer = new WeakMap<NodeOffer, ReadonlyMap<string, number>>();

export function declaredAbilities(offer: NodeOffer | undefined, jobType: string): number {
  if (offer === undefined) return 0;
  let declared = byOffer.get(offer);
  if (declared === undefined) byOffer.set(offer, (declared = abilitiesByType(offer.types ?? [])));
  return declared.get(jobType) ?? 0;
}

export function hasAbilities(offer: NodeOffer | undefined, jobType: string, bits: number): boolean {
  return bits === 0 || (declaredAbilities(offer, jobType) & bits) === bits;
}

/** Leaves out the declarations of abilities, which aren't types that anybody submits. */
export function submittableTypes(state: { readonly version: number }, offered: readonly string[]): readonly string[] {
  const known = knownAbilities(state);
  return offered.filter((type) => {
    const ability = splitAbilityType(type)?.ability;
    return ability === undefined || (abilityBit[ability] & known) === 0;
  });
}

/** The abilities that this state version has. To earlier ones, their declarations are ordinary types. */
export function knownAbilities(state: { readonly version: number }): number {
  if (!supports(state, "abilities")) return 0;
  return HOOK_BITS | abilityBit.workflow | (supports(state, "declaredDelivery") ? abilityBit.atMostOnce : 0);
}

export function abilityNames(bits: number): Ability[] {
  return abilities.filter((name) => (bits & abilityBit[name]) !== 0);
}

function abilitiesByType(types: readonly string[]): Map<string, number> {
  const declared = new Map<string, number>();
  for (const { jobType, ability } of types.flatMap((type) => splitAbilityType(type) ?? [])) {
    // A hook has no hooks of its own.
    if (splitAbilityType(jobType) === undefined) declared.set(jobType, (declared.get(jobType) ?? 0) | abilityBit[ability]);
  }
  return declared;
}
