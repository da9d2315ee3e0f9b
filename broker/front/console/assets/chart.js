// Draws each `figure.chart` with uPlot, from the JSON of view/chart.rs.

/** @typedef {"rate" | "seconds" | "bytes" | "count"} Unit */
/** @typedef {{unit: Unit, start_ms: number, step_ms: number, series: [string, (number | null)[]][], marks: [string, number][]}} Chart */

const HEIGHT = 190;
/** A young history still gets a time axis of this many points. */
const POINTS_MIN = 7;
/** A mark further above the data would flatten it, so only the caption names that mark. */
const MARK_FACTOR_MAX = 6;
/** Lines differ in their dashes too, not only in colour. */
const DASHES = [[], [6, 3], [2, 3], [9, 3, 2, 3]];
const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 }).format;

/** @type {Record<Unit, [number, string][]>} */
const UNITS = {
  rate: [[1, "/s"]],
  count: [[1, ""]],
  seconds: [[1, " s"], [60, " min"], [3600, " h"], [86400, " d"]],
  bytes: [[1, " B"], [2 ** 10, " KiB"], [2 ** 20, " MiB"], [2 ** 30, " GiB"], [2 ** 40, " TiB"]],
};
const DECIMAL = Array.from({ length: 39 }, (_, n) => [1, 2, 5][n % 3] * 10 ** Math.floor(n / 3));
/** @type {Record<Unit, number[]>} */
const TICKS = {
  rate: [0.2, 0.5, ...DECIMAL],
  count: DECIMAL,
  seconds: [0.5, 1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 10800, 21600, 43200, ...DECIMAL.map((days) => days * 86400)],
  bytes: Array.from({ length: 52 }, (_, n) => 2 ** n),
};

/** @type {Map<HTMLElement, {plot: uPlot, shape: string}>} */
const drawn = new Map();

/** @type {(unit: Unit, value: number | null | undefined) => string} */
const format = (unit, value) => {
  if (value == null) return "–";
  const [size, name] = UNITS[unit].findLast(([size]) => value >= size) ?? UNITS[unit][0];
  return compact(value / size) + name;
};

/** @type {(name: string) => string} */
const colour = (name) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`);

/** @type {(seconds: number, length: number) => string} */
const clock = (seconds, length) => new Date(seconds * 1000).toISOString().slice(11, 11 + length);

/** @type {(plot: uPlot, chart: Chart) => void} */
const drawMarks = (plot, { marks, unit }) => {
  const { ctx, bbox } = plot;
  ctx.save();
  ctx.strokeStyle = ctx.fillStyle = colour("bad");
  ctx.lineWidth = devicePixelRatio;
  ctx.setLineDash([4, 4]);
  ctx.textAlign = "left";
  ctx.textBaseline = "bottom";
  for (const [label, value] of marks) {
    const y = plot.valToPos(value, "y", true);
    if (y < bbox.top) continue;
    ctx.stroke(new Path2D(`M${bbox.left} ${y}h${bbox.width}`));
    ctx.fillText(`${label} ${format(unit, value)}`, bbox.left + 6, y - 3);
  }
  ctx.restore();
};

/** @type {(chart: Chart, width: number) => uPlot.Options} */
const options = (chart, width) => {
  const axis = { stroke: colour("muted"), font: `11px ${getComputedStyle(document.body).fontFamily}`, ticks: { show: false } };
  /** @type {(top: number) => number[]} */
  const nearMarks = (top) => chart.marks.map(([, value]) => value).filter((value) => value <= top * MARK_FACTOR_MAX);
  return {
    width,
    height: HEIGHT,
    padding: [12, 24, 0, 0],
    tzDate: (seconds) => uPlot.tzDate(new Date(seconds * 1000), "Etc/UTC"),
    cursor: { y: false, drag: { x: false } },
    legend: { markers: { dash: (_, at) => ["solid", "dashed", "dotted", "dashed"][(at + 3) % 4] } },
    scales: { y: { range: (_, __, top) => [0, Math.max(1, top, ...nearMarks(top)) * 1.15] } },
    axes: [
      { ...axis, size: 28, space: 80, grid: { show: false }, values: (_, ticks, __, ___, step) => ticks.map((tick) => clock(tick, step < 60 ? 8 : 5)) },
      { ...axis, size: 64, incrs: TICKS[chart.unit], grid: { stroke: colour("line"), width: 1 }, values: (_, ticks) => ticks.map((tick) => format(chart.unit, tick)) },
    ],
    series: [
      { label: "UTC", value: (plot, seconds) => clock(seconds ?? plot.data[0][plot.data[0].length - 1], 8) },
      ...chart.series.map(/** @returns {uPlot.Series} */ ([label], at) => ({
        label,
        stroke: colour(`series-${at % 5}`),
        fill: at === 0 ? `${colour("series-0")}1c` : undefined,
        dash: DASHES[at % DASHES.length],
        width: at === 0 ? 2 : 1.5,
        // Only the present value gets a dot.
        points: { show: true, size: 5, filter: (plot) => [plot.data[0].length - 1] },
        value: (plot, value, series, point) => format(chart.unit, point == null ? plot.data[series][plot.data[0].length - 1] : value),
      })),
    ],
    hooks: { draw: [(plot) => drawMarks(plot, chart)] },
  };
};

/** @type {(figure: HTMLElement) => void} */
const draw = (figure) => {
  /** @type {Chart} */
  const chart = JSON.parse(figure.dataset.figure ?? "");
  const columns = chart.series.map(([, points]) => points);
  const shape = JSON.stringify([chart.series.map(([label]) => label), chart.marks, figure.clientWidth, colour("line")]);
  for (const [other, known] of drawn) {
    if (!other.isConnected || (other === figure && known.shape !== shape)) {
      known.plot.destroy();
      drawn.delete(other);
    }
  }
  if (columns.length === 0) return figure.replaceChildren();
  const first = Math.max(0, Math.min(columns[0].length - POINTS_MIN, ...columns.map((points) => points.findIndex((point) => point != null))));
  const times = columns[0].map((_, at) => (chart.start_ms + at * chart.step_ms) / 1000);
  /** @type {uPlot.AlignedData} */
  const data = [times.slice(first), ...columns.map((points) => points.slice(first))];
  const known = drawn.get(figure);
  if (known) return known.plot.setData(data);
  figure.replaceChildren();
  drawn.set(figure, { plot: new uPlot(options(chart, figure.clientWidth), data, figure), shape });
  const caption = figure.appendChild(document.createElement("figcaption"));
  caption.textContent = chart.marks.map(([label, value]) => `${label}: ${format(chart.unit, value)}`).join(" · ");
};

const drawAll = () => document.querySelectorAll("figure").forEach((figure) => figure.matches(".chart") && draw(figure));
document.addEventListener("redraw", drawAll);
addEventListener("resize", drawAll);
drawAll();
export {};
