// The sites of a cluster's nodes.

export const siteOf = (status, node) => status.nodes[node]?.site;

export const hasSites = (status) => Object.values(status.nodes).some((node) => node.site);

/** Returns the names of the nodes by site. Without sites, all nodes have the key `undefined`. */
export const nodesBySite = (status) => Map.groupBy(Object.keys(status.nodes), (node) => siteOf(status, node));
