// Draws `#map` as SVG, from the JSON of page/map.rs. The layout changes only when nodes or edges do.

/** @typedef {[kind: string, label: string, detail: string, link: string, isCentre: boolean, trouble: [tone: string, text: string] | null]} MapNode */
/** @typedef {[from: number, to: number, way: string, rate: string | null]} MapEdge */
/** @typedef {{x: number, y: number}} Point */

const [WIDTH, HEIGHT, GAP] = [184, 52, 18];
/** Between the columns of one part, and between parts, so that all nodes line up. */
const COLUMN_GAP = 92;
const PADDING = 12;
/** A wider drawing scrolls. */
const SCALE_MIN = 0.75;
let drawnShape = "";

/** @type {(parent: Element, name: string, attributes?: Record<string, string | number>, text?: string) => SVGElement} */
const add = (parent, name, attributes = {}, text = "") => {
  const element = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, String(value));
  element.textContent = text;
  return parent.appendChild(element);
};

const ruler = document.createElement("canvas").getContext("2d");

/** The width of a text in the font of an element. @type {(element: Element, text: string) => number} */
const measure = (element, text) => {
  if (!ruler) return 0;
  const { fontWeight, fontSize, fontFamily } = getComputedStyle(element);
  ruler.font = `${fontWeight} ${fontSize} ${fontFamily}`;
  return ruler.measureText(text).width;
};

/** Names often differ only at their end, so the middle is cut. @type {(element: Element, text: string, width: number) => void} */
const write = (element, text, width) => {
  const chars = [...text];
  let shown = text;
  // No character is narrower than 3 px.
  for (let kept = Math.min(chars.length - 1, Math.floor(width / 3)); kept > 1 && measure(element, shown) > width; kept--) {
    shown = `${chars.slice(0, Math.ceil(kept / 2)).join("")}…${chars.slice(-Math.floor(kept / 2)).join("")}`;
  }
  element.replaceChildren(shown);
};

/** A curve that passes each point horizontally. @type {(points: Point[]) => string} */
const curve = (points) =>
  points.map(({ x, y }, at) => {
    if (at === 0) return `M${x} ${y}`;
    const middle = (points[at - 1].x + x) / 2;
    return `C${middle} ${points[at - 1].y} ${middle} ${y} ${x} ${y}`;
  }).join("");

/** @type {(svg: Element, nodes: MapNode[], number: number, at: Point) => void} */
const drawNode = (svg, nodes, number, { x, y }) => {
  const [kind, label, , href, isCentre] = nodes[number];
  const link = add(svg, "a", { href, id: `node-${number}`, class: `node ${kind}${isCentre ? " centre" : ""}`, transform: `translate(${x - WIDTH / 2} ${y - HEIGHT / 2})` });
  add(link, "title", {}, `${kind} ${label}`);
  add(link, "rect", { width: WIDTH, height: HEIGHT, rx: 9 });
  write(add(link, "text", { x: PADDING, y: 21, class: "label" }), label, WIDTH - 2 * PADDING);
  add(link, "text", { x: PADDING, y: 40, class: "kind" }, kind);
  add(link, "text", { x: WIDTH - PADDING, y: 40, class: "detail" });
  add(link, "text", { x: WIDTH / 2, y: HEIGHT + 13, class: "trouble" });
};

/** The parts of a node that change without a new layout. @type {(node: MapNode, number: number) => void} */
const updateNode = ([kind, , detail, , , trouble], number) => {
  const link = document.getElementById(`node-${number}`);
  const [kindText, detailText, troubleText] = [".kind", ".detail", ".trouble"].map((part) => link?.querySelector(part));
  if (!link || !kindText || !detailText || !troubleText) return;
  write(detailText, detail, WIDTH - 2.5 * PADDING - measure(kindText, kind.toUpperCase()));
  troubleText.replaceChildren(trouble?.[1] ?? "");
  for (const tone of ["bad", "warning", "info"]) link.classList.toggle(tone, tone === trouble?.[0]);
};

/**
 * Draws one connected part of the map.
 * @type {(svg: Element, nodes: MapNode[], edges: MapEdge[], members: number[]) => {width: number, height: number}}
 */
const drawPart = (svg, nodes, edges, members) => {
  const graph = new dagre.graphlib.Graph({ multigraph: true }).setGraph({ rankdir: "LR", nodesep: GAP, edgesep: 14, ranksep: COLUMN_GAP / 2 });
  for (const number of members) graph.setNode(String(number), { width: WIDTH, height: HEIGHT });
  edges.forEach(([from, to], number) => members.includes(from) && graph.setEdge(String(from), String(to), { width: COLUMN_GAP / 2, height: 14, labelpos: "c" }, String(number)));
  dagre.layout(graph);
  for (const edge of graph.edges()) {
    const [from, to, { points, x, y }] = [graph.node(edge.v), graph.node(edge.w), graph.edge(edge)];
    const side = from.x < to.x ? WIDTH / 2 : -WIDTH / 2;
    const course = from === to ? points : [{ x: from.x + side, y: from.y }, ...points.slice(1, -1), { x: to.x - side * 1.06, y: to.y }];
    const way = edges[Number(edge.name)][2];
    const group = add(svg, "g", { class: `edge ${way.replace(" ", "-")}` });
    add(group, "title", {}, way);
    add(group, "path", { d: curve(course), "marker-end": "url(#arrow)" });
    add(group, "text", { x, y: y - 6, id: `edge-${edge.name}` });
  }
  for (const number of members) drawNode(svg, nodes, number, graph.node(String(number)));
  return graph.graph();
};

/** The connected parts. Pairs and single nodes come last. @type {(nodes: MapNode[], edges: MapEdge[]) => number[][]} */
const parts = (nodes, edges) => {
  const graph = new dagre.graphlib.Graph();
  nodes.forEach((_, number) => graph.setNode(String(number)));
  for (const [from, to] of edges) graph.setEdge(String(from), String(to));
  /** @type {(part: number[]) => string} */
  const rank = (part) => `${3 - Math.min(3, part.length)}${nodes[part[0]][1]}`;
  return dagre.graphlib.alg.components(graph).map((part) => part.map(Number)).sort((a, b) => rank(a).localeCompare(rank(b)));
};

/** Parts fill rows, as words fill lines. @type {(figure: HTMLElement, nodes: MapNode[], edges: MapEdge[]) => void} */
const layOut = (figure, nodes, edges) => {
  figure.replaceChildren();
  const svg = add(figure, "svg");
  const arrow = add(svg, "marker", { id: "arrow", viewBox: "0 0 8 8", refX: 2, refY: 4, markerWidth: 5, markerHeight: 5, orient: "auto" });
  add(arrow, "path", { d: "M0 0l8 4-8 4z" });
  let [x, y, right, bottom] = [GAP, GAP, 0, 0];
  for (const members of parts(nodes, edges)) {
    const group = add(svg, "g");
    const { width, height } = drawPart(group, nodes, edges, members);
    if (x > GAP && x + width + GAP > Math.max(right, figure.clientWidth)) [x, y] = [GAP, bottom + 2 * GAP];
    group.setAttribute("transform", `translate(${x} ${y})`);
    [right, bottom] = [Math.max(right, x + width + GAP), Math.max(bottom, y + height)];
    x += width + COLUMN_GAP;
  }
  svg.setAttribute("viewBox", `0 0 ${right} ${bottom + GAP}`);
  svg.style.maxWidth = `${right}px`;
  svg.style.minWidth = `${right * SCALE_MIN}px`;
};

const draw = () => {
  const figure = document.getElementById("map");
  if (!figure) return;
  /** @type {{nodes: MapNode[], edges: MapEdge[]}} */
  const { nodes, edges } = JSON.parse(figure.dataset.figure ?? "");
  const shape = JSON.stringify([nodes.map((node) => node[3]), edges.map((edge) => edge.slice(0, 3))]);
  if (shape !== drawnShape || !figure.firstChild) layOut(figure, nodes, edges);
  drawnShape = shape;
  nodes.forEach(updateNode);
  edges.forEach(([, , way, rate], number) => {
    const label = document.getElementById(`edge-${number}`);
    label?.replaceChildren(rate ?? (way === "binding" || way === "read by" || way === "link" ? "" : way.replace(" exchange", "")));
    label?.parentElement?.classList.toggle("busy", rate !== null && rate !== "0/s");
  });
};

document.addEventListener("redraw", draw);
draw();
export {};
