// Paths into the draft's values: lists of keys and indexes from the top of cluster.yaml.

export const nameOf = (path) => path.join(".");
export const isMapping = (value) => value?.constructor === Object;

export function problemsBelow(draft, path) {
  return draft.report.problems.filter((problem) => path.every((step, at) => problem.path[at] === step));
}

export function hasErrors(draft, path) {
  return problemsBelow(draft, path).some((problem) => problem.severity === "error");
}

function mappingAt(draft, path) {
  const value = path.reduce((parent, step) => parent?.[step], draft.report.values);
  return isMapping(value) ? value : {};
}

/** Returns the names that the field at `path` may refer to. `targets` are those of config/references.py. */
export function namesIn(draft, targets, path) {
  return targets.flatMap((target) => {
    const steps = target.split(".").map((step) => step === "GROUP" ? path[1] : step);
    const isInside = steps.every((step, at) => path[at] === step);
    // An object does not refer to itself.
    return Object.keys(mappingAt(draft, steps)).filter((name) => !isInside || name !== path[steps.length]);
  });
}

/** Returns the zones of the group in which the field at `path` is. */
export function zonesOfGroup(draft, path) {
  const resources = Object.values(mappingAt(draft, ["groups", path[1], "resources"]));
  return resources.filter((resource) => resource?.type === "zone" && typeof resource.zone === "string")
    .map((resource) => resource.zone);
}
