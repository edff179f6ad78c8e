// Draws each components/chart.html with uPlot. See catalog/views/time_chart.py for the data.
(function () {
  "use strict";
  const DAY = 86400;
  const DURATION_UNITS = [[DAY, "d"], [3600, "h"], [60, "min"], [1, "s"]];
  const DURATION_STEPS = [
    ...[1, 2, 5, 10, 15, 30].flatMap((step) => [step, step * 60]),
    ...[1, 2, 3, 6, 12].map((step) => step * 3600),
    ...[1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 5000].map((step) => step * DAY),
  ].sort((a, b) => a - b);
  const COUNT_STEPS = [1, 10, 100, 1000, 10000, 100000].flatMap((step) => [step, 2 * step, 5 * step]);
  const MONTHS = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(" ");
  const number = new Intl.NumberFormat("en-US", { maximumSignificantDigits: 6 });
  const fromZero = (least) => (plot, low, high) => [0, Math.max(high * 1.1 || 0, least)];

  const UNITS = {
    count: { steps: COUNT_STEPS, range: fromZero(1), format: number.format },
    percent: {
      steps: [0.01, 0.02, 0.05, 0.1, 0.25, 0.5],
      range: (plot, low, high) => [0, Math.min(1, Math.max(high * 1.1 || 0, 0.1))],
      format: (share) => `${Math.round(share * 100)}%`,
    },
    seconds: {
      steps: DURATION_STEPS,
      range: fromZero(4),
      format(seconds, step) {
        const [size, name] = DURATION_UNITS.find(([length]) => step >= length) || [1, "s"];
        return seconds ? `${number.format(seconds / size)} ${name}` : "0";
      },
    },
    number: { range: (plot, low, high) => uPlot.rangeNum(low, high, 0.15, true), format: number.format },
  };

  // A canvas cannot resolve the light-dark() tokens, so read them through an element.
  function readColor(element, token) {
    element.style.color = `var(${token})`;
    return getComputedStyle(element).color;
  }

  function toZone(seconds, zone) {
    try {
      return uPlot.tzDate(new Date(seconds * 1000), zone);
    } catch (error) {
      return new Date(seconds * 1000); // The browser does not know the zone.
    }
  }

  function formatTick(date, step, withYear) {
    const day = `${date.getDate()} ${MONTHS[date.getMonth()]}${withYear ? ` ${date.getFullYear()}` : ""}`;
    return step >= DAY ? day : `${date.toTimeString().slice(0, step >= 60 ? 5 : 8)}\n${day}`;
  }

  // A stepped value holds until the next report, but not past the deployment of another version.
  function buildRows(chart) {
    if (chart.style !== "steps") return chart.points;
    const reported = new Set(chart.points.map((point) => point.at));
    const gaps = chart.markers.filter(({ at }) => !reported.has(at)).map(({ at }) => ({ at, value: null }));
    const rows = [...chart.points, ...gaps]
      .sort((a, b) => a.at - b.at)
      .flatMap((row, index, all) => (row.value === null && index ? [{ ...row, value: all[index - 1].value }, row] : [row]));
    return [...rows, { at: Math.max(chart.until, rows.at(-1).at + 1), value: rows.at(-1).value }];
  }

  function drawGuides(plot, chart, colors, font) {
    const { ctx, bbox } = plot;
    const ratio = uPlot.pxRatio;
    const line = (x1, y1, x2, y2) => {
      ctx.beginPath();
      ctx.moveTo(x1, y1);
      ctx.lineTo(x2, y2);
      ctx.stroke();
    };
    ctx.save();
    Object.assign(ctx, { strokeStyle: colors.guide, fillStyle: colors.text, lineWidth: ratio });
    Object.assign(ctx, { font: `${12 * ratio}px ${font}`, textAlign: "left", textBaseline: "bottom" });
    ctx.setLineDash([4 * ratio, 4 * ratio]);
    if (chart.reference !== null) {
      const y = plot.valToPos(chart.reference, "y", true);
      line(bbox.left, y, bbox.left + bbox.width, y);
    }
    // Newest first, so that an older label gives way where labels would overlap.
    let free = ctx.canvas.width;
    for (const marker of [...chart.markers].reverse()) {
      const x = plot.valToPos(marker.at, "x", true);
      const width = ctx.measureText(marker.label).width;
      const left = Math.max(0, Math.min(x - width / 2, ctx.canvas.width - width));
      line(x, bbox.top, x, bbox.top + bbox.height);
      if (left + width > free) continue;
      ctx.fillText(marker.label, left, bbox.top - 4 * ratio);
      free = left - 8 * ratio;
    }
    ctx.restore();
  }

  function addTooltip(plot, rows) {
    const tooltip = Object.assign(document.createElement("div"), { className: "gh-chart-tooltip", hidden: true });
    const getLink = () => {
      const row = rows[plot.cursor.idx];
      return row && row.value !== null ? row.url : "";
    };
    plot.over.append(tooltip);
    plot.over.addEventListener("click", () => getLink() && window.location.assign(getLink()));
    plot.hooks.setCursor.push(() => {
      const row = rows[plot.cursor.idx];
      tooltip.hidden = !row?.label;
      plot.over.classList.toggle("gh-chart-link", Boolean(getLink()));
      if (tooltip.hidden) return;
      tooltip.textContent = `${row.label}\n${row.text}`;
      const x = plot.valToPos(row.at, "x");
      const fits = x + 12 + tooltip.offsetWidth < plot.over.clientWidth;
      tooltip.style.left = `${Math.max(0, fits ? x + 12 : x - 12 - tooltip.offsetWidth)}px`;
    });
  }

  function draw(element) {
    const chart = JSON.parse(element.dataset.chart);
    const unit = UNITS[chart.unit];
    const rows = buildRows(chart);
    const colors = {
      series: readColor(element, "--gh-accent"),
      grid: readColor(element, "--gh-line"),
      guide: readColor(element, "--gh-line-control"),
      text: readColor(element, "--gh-ink-quiet"),
    };
    const font = getComputedStyle(element).fontFamily;
    const axis = { stroke: colors.text, font: `12px ${font}`, ticks: { show: false } };
    const isBars = chart.style === "bars";
    const isSteps = chart.style === "steps";
    const [first, last] = [rows[0].at, rows.at(-1).at];
    const bucket = rows.length > 1 ? last - rows.at(-2).at : DAY;
    const margin = isSteps ? (last - first) / 100 : bucket * 0.6;
    const withYear = last - first > 400 * DAY;
    // The oldest bucket can be shorter. Its bar still gets a full slot.
    const times = rows.map((row, index) => (!isSteps && !index && rows[1] ? rows[1].at - bucket : row.at));
    // A rate of zero has no bar, so a dot distinguishes it from missing data.
    const hasDot = (row) => (isBars ? chart.unit === "percent" && row.value === 0 : row.label && row.value !== null);
    const options = {
      width: element.clientWidth,
      height: element.clientHeight,
      padding: [chart.markers.length ? 22 : 10, 16, 0, 0],
      tzDate: (seconds) => toZone(seconds, chart.zone),
      legend: { show: false },
      cursor: { y: false, drag: { x: false, y: false }, points: { show: !isBars } },
      scales: {
        x: { range: () => [times[0] - margin, last + margin] },
        y: { range: (plot, low, high) => unit.range(plot, low, Math.max(high, chart.reference ?? high)) },
      },
      axes: [
        {
          ...axis,
          size: isSteps ? 42 : 30,
          gap: 8,
          space: withYear ? 100 : 70,
          grid: { show: false },
          // Buckets are whole days, so their ticks must not fall between them.
          ...(!isSteps && {
            splits(plot) {
              const every = Math.ceil(times.length / Math.max(1, plot.width / (withYear ? 120 : 90)));
              return times.filter((time, index) => (times.length - 1 - index) % every === 0);
            },
          }),
          values: (plot, ticks, index, space, step) =>
            ticks.map((tick) => formatTick(toZone(Math.max(tick, isSteps ? tick : first), chart.zone), isSteps ? step : DAY, withYear)),
        },
        {
          ...axis,
          space: 32,
          size: (plot, labels) => 16 + 7 * Math.max(4, ...(labels || []).map((label) => label.length)),
          grid: { stroke: colors.grid, width: 1 },
          ...(unit.steps && { incrs: unit.steps }),
          values: (plot, ticks, index, space, step) => ticks.map((tick) => unit.format(tick, step)),
        },
      ],
      series: [
        {},
        {
          stroke: colors.series,
          width: isBars ? 0 : 2,
          spanGaps: !isSteps,
          points: {
            show: true,
            size: 6,
            fill: colors.series,
            filter: () => rows.flatMap((row, index) => (hasDot(row) ? [index] : [])),
          },
          ...(isBars && { fill: colors.series, paths: uPlot.paths.bars({ size: [0.7, 40] }) }),
          ...(isSteps && { paths: uPlot.paths.stepped({ align: 1 }) }),
        },
      ],
      hooks: { draw: [(plot) => drawGuides(plot, chart, colors, font)], setCursor: [] },
    };
    const plot = new uPlot(options, [times, rows.map((row) => row.value)], element);
    addTooltip(plot, rows);
    return plot;
  }

  function mount(element) {
    let plot = draw(element);
    new ResizeObserver(() => plot.setSize({ width: element.clientWidth, height: element.clientHeight })).observe(element);
    document.documentElement.addEventListener("gatehouse:theme", () => {
      plot.destroy();
      plot = draw(element);
    });
  }

  // The axis labels are drawn once, so wait for the web font.
  document.fonts.ready.then(() => document.querySelectorAll("[data-chart]").forEach(mount));
})();
