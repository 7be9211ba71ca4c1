// Arranges a cluster's problems by the cause that its coordinator has named.

/**
 * Returns {root, consequences, problems} for each cause, in the order of its worst problem, which is `problems[0]`.
 * A problem stands alone if this user may not see its cause, or if its coordinator names no causes.
 */
export function causesOf(status) {
  const all = status?.problems ?? [];
  const byId = new Map(all.filter(({ id }) => id).map((problem) => [problem.id, problem]));
  return [...Map.groupBy(all, (problem) => byId.get(problem.caused_by) ?? problem)].map(([root, problems]) =>
    ({ root, problems, consequences: problems.filter((problem) => problem !== root) }));
}

/** Returns whether a cause is critical for the cluster as a whole, such as a lost site. */
export const isClusterWide = ({ root }) => root.severity === "critical" && !root.group;

export const concernsGroup = (cause, name) =>
  isClusterWide(cause) || cause.problems.some(({ group }) => group === name);
