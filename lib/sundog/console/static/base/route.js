// Routing: #/cluster/NAME/VIEW/ITEM?filter=value. Filters are part of the URL, so that a view can be shared.
import { redraw } from "./dom.js";

function decoded(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

export const path = () => location.hash.split("?")[0].split("/").slice(1).map(decoded);
export const link = (cluster, ...parts) => `#/cluster/${[cluster.name, ...parts].map(encodeURIComponent).join("/")}`;

const filters = () => new URLSearchParams(location.hash.split("?")[1]);
export const filter = (name) => filters().get(name) ?? "";

export function setFilter(name, value) {
  const all = filters();
  all.delete("page");
  if (value) all.set(name, value);
  else all.delete(name);
  history.replaceState(null, "", `${location.hash.split("?")[0] || "#/"}?${all}`.replace(/\?$/, ""));
  redraw();
}
