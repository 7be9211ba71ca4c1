// A drawing of the order in which a group's resources start.
import { h, redraw } from "../base/dom.js";
import { t } from "../base/language.js";
import { stateName } from "../base/states.js";
import { toneOf } from "../base/widgets.js";

const BOX = { width: 184, height: 66 };
const NARROW_BOX = { width: 142, height: 66 };
const GAP = { along: 44, across: 14 };
const CHARACTER_WIDTH = 7;
const narrowScreen = matchMedia("(max-width: 760px)");
narrowScreen.addEventListener("change", redraw);

/** Returns each resource's needs, without those that already follow from another need. */
function directNeeds(resources) {
  const needs = new Map(resources.map((item) => [item.resource, item.needs]));
  const known = new Map();
  const allNeeds = (name) => {
    if (!known.has(name)) known.set(name, new Set(needs.get(name).flatMap((need) => [need, ...allNeeds(need)])));
    return known.get(name);
  };
  const isImplied = (need, list) => list.some((other) => allNeeds(other).has(need));
  return new Map([...needs].map(([name, list]) => [name, list.filter((need) => !isImplied(need, list))]));
}

/**
 * Arranges the resources in steps, in the order in which they start. Returns the steps and the arrows.
 * An arrow that skips a step takes an empty place in it, so that it never runs behind a box.
 */
function arrange(resources) {
  const needs = directNeeds(resources);
  const steps = [];
  const places = new Map();
  const arrows = [];
  const take = (step, name) => {
    const place = { step, name };
    (steps[step] ??= []).push(place);
    return place;
  };
  const place = (name) => {
    if (places.has(name)) return places.get(name);
    const before = needs.get(name).map(place);
    const own = take(Math.max(-1, ...before.map(({ step }) => step)) + 1, name);
    places.set(name, own);
    for (const from of before) {
      const skipped = Array.from({ length: own.step - from.step - 1 }, (_, index) => take(from.step + 1 + index));
      arrows.push([from, ...skipped, own]);
    }
    return own;
  };
  resources.forEach((item) => place(item.resource));
  return { steps, arrows };
}

function box(item, [x, y], size) {
  const limit = Math.floor((size.width - 22) / CHARACTER_WIDTH);
  const fit = (text) => text.length > limit ? `${text.slice(0, limit - 1)}…` : text;
  const { label } = item;
  const [setting = ""] = Object.values(item.settings ?? {});
  return h("g", { key: item.resource, class: toneOf(label), transform: `translate(${x} ${y})` },
    h("title", `${item.resource} ${setting}`),
    h("rect", { ...size, rx: 8 }),
    h("text.name", { x: 12, y: 20 }, fit(item.resource)),
    h("text", { x: 12, y: 38 }, fit(setting || item.type)),
    h("text.condition", { x: 12, y: 56 }, stateName(label)));
}

export function startOrder(resources) {
  const { steps, arrows } = arrange(resources);
  const downwards = narrowScreen.matches;
  const size = downwards ? NARROW_BOX : BOX;
  const [length, breadth] = downwards ? [size.height, size.width] : [size.width, size.height];
  const point = (along, across) => downwards ? [across, along] : [along, across];
  const widest = Math.max(...steps.map((places) => places.length));
  const along = ({ step }) => 1 + step * (length + GAP.along);
  const across = (place) => {
    const places = steps[place.step];
    return 1 + (places.indexOf(place) + (widest - places.length) / 2) * (breadth + GAP.across);
  };
  const middle = (place) => across(place) + breadth / 2;
  const curve = (from, to) => {
    const bend = along(to) - GAP.along / 2;
    const through = to.name ? "" : `L${point(along(to) + length, middle(to))}`;
    return `C${point(bend, middle(from))} ${point(bend, middle(to))} ${point(along(to), middle(to))}${through}`;
  };
  const arrow = (places) => {
    const [first, last] = [places[0], places.at(-1)];
    const line = places.slice(1).map((to, index) => curve(places[index], to)).join("");
    const barb = (side) => point(along(last) - 7, middle(last) + side);
    const head = `M${barb(-5)}L${point(along(last), middle(last))}L${barb(5)}`;
    return h("path", { d: `M${point(along(first) + length, middle(first))}${line}${head}`,
      "data-arrow": `${first.name} ${last.name}` });
  };
  const byName = new Map(resources.map((item) => [item.resource, item]));
  const [width, height] = point(steps.length * (length + GAP.along) - GAP.along + 2,
    widest * (breadth + GAP.across) - GAP.across + 2);
  const boxes = steps.flat().filter(({ name }) => name).map((place) =>
    box(byName.get(place.name), point(along(place), across(place)), size));
  return h("div.scroll", { tabindex: 0, role: "img", "aria-label": t("The order in which the resources start") },
    h("svg.dependencies", { width, height, "aria-hidden": true }, arrows.map(arrow), boxes));
}
