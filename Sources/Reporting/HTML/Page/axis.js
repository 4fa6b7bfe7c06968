// A time axis that zooms and pans by wheel, pointer, touch and keyboard, and shared drawing utilities.

const escapeText = (text) => String(text).replace(/[&<>"']/g, (c) => `&#${c.charCodeAt(0)};`);
const round = (value) => Math.round(value * 10) / 10;
const percent = (part, all) => `${part === all ? 100 : Math.min(99.9, Number(((part / all) * 100).toPrecision(3)))}\u00a0%`;
const count = (value) => value.toLocaleString('en-US');

function duration(ns) {
  const size = Math.abs(ns), sign = ns < 0 ? '−' : '';
  for (const [unit, scale] of [['s', 1e9], ['ms', 1e6], ['µs', 1e3]]) {
    if (size >= scale) return `${sign}${Number((size / scale).toPrecision(3))}\u00a0${unit}`;
  }
  return `${sign}${Math.round(size)}\u00a0ns`;
}

// Formats a time with the precision that a window of `span` ns needs.
function moment(ns, span = 0) {
  const digits = span > 0 ? Math.max(0, Math.min(9, Math.ceil(-Math.log10(span / 1e9)) + 3)) : 6;
  return `${(ns / 1e9).toFixed(digits)}\u00a0s`;
}

function ticks(from, until, maxTicks) {
  const rough = (until - from) / maxTicks, scale = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 5, 10].map((n) => n * scale).find((n) => n >= rough);
  const all = [];
  for (let at = Math.ceil(from / step) * step; at <= until; at += step) all.push(at);
  return { all, step };
}

class Axis {
  // `end` is the run's duration in ns. `changed` is called whenever the window changes.
  constructor(end, from, until, changed) {
    Object.assign(this, { end, from, until, changed });
    this.minSpan = Math.min(end, 1000);
  }

  get span() { return this.until - this.from; }

  set(from, until) {
    const span = Math.min(this.end, Math.max(this.minSpan, until - from));
    const middle = (from + until) / 2;
    let begin = until - from < this.minSpan ? middle - span / 2 : from;
    begin = Math.max(0, Math.min(this.end - span, begin));
    if (begin === this.from && begin + span === this.until) return;
    this.from = begin;
    this.until = begin + span;
    this.changed();
  }

  zoom(factor, at = (this.from + this.until) / 2) {
    this.set(at - (at - this.from) * factor, at + (this.until - at) * factor);
  }

  pan(share) { this.set(this.from + this.span * share, this.until + this.span * share); }

  x(time, plot) { return plot.left + ((time - this.from) / this.span) * plot.width; }

  // Yields the periods in the window, each with its clipped left and right x coordinates.
  *visible(periods, plot) {
    for (const period of periods) {
      if (period.until < this.from || period.from > this.until) continue;
      yield [period, Math.max(plot.left, this.x(period.from, plot)), Math.min(plot.left + plot.width, this.x(period.until, plot))];
    }
  }

  time(x, plot) { return this.from + ((x - plot.left) / plot.width) * this.span; }

  // Installs the zoom, pan and click handlers.
  // - plot: () => { left, width } of the chart in its own pixels
  // - click: (x, y, event)
  listen(host, plot, click) {
    const pointers = new Map();
    let moved = 0;
    const local = (event) => {
      const box = host.getBoundingClientRect();
      return [event.clientX - box.left, event.clientY - box.top];
    };
    host.addEventListener('wheel', (event) => {
      // The wheel scrolls the page, unless a modifier key is down or the chart has focus.
      const meant = event.ctrlKey || event.metaKey || event.shiftKey || document.activeElement === host;
      const sideways = Math.abs(event.deltaX) > Math.abs(event.deltaY);
      if (!meant && !sideways) return;
      event.preventDefault();
      if (sideways) this.pan(event.deltaX / plot().width);
      else this.zoom(Math.exp(event.deltaY / 300), this.time(local(event)[0], plot()));
    }, { passive: false });
    host.addEventListener('pointerdown', (event) => {
      pointers.set(event.pointerId, local(event));
      if (pointers.size === 1) moved = 0;
    });
    host.addEventListener('pointermove', (event) => {
      const before = pointers.get(event.pointerId);
      if (!before) return;
      const now = local(event), { width } = plot();
      moved += Math.abs(now[0] - before[0]) + Math.abs(now[1] - before[1]);
      if (moved > 4) host.setPointerCapture(event.pointerId);
      if (pointers.size === 1 && moved > 4) {
        this.pan((before[0] - now[0]) / width);
      } else if (pointers.size === 2) {
        const other = [...pointers].find(([id]) => id !== event.pointerId)[1];
        const was = Math.abs(before[0] - other[0]);
        const is = Math.abs(now[0] - other[0]);
        if (was > 8 && is > 8) this.zoom(was / is, this.time((now[0] + other[0]) / 2, plot()));
      }
      pointers.set(event.pointerId, now);
    });
    const up = (event) => {
      if (!pointers.delete(event.pointerId) || event.type !== 'pointerup' || moved > 4) return;
      const [x, y] = local(event);
      click(x, y, event);
    };
    for (const type of ['pointerup', 'pointercancel', 'lostpointercapture']) host.addEventListener(type, up);
  }

  // Handles a navigation key. Returns false for any other key.
  key(key) {
    const moves = {
      ArrowLeft: () => this.pan(-0.2), ArrowRight: () => this.pan(0.2), '+': () => this.zoom(0.5), '=': () => this.zoom(0.5),
      '-': () => this.zoom(2), Home: () => this.set(0, this.end), PageUp: () => this.pan(-1), PageDown: () => this.pan(1),
    };
    if (!moves[key]) return false;
    moves[key]();
    return true;
  }

  // Renders the ticks and labels below a chart.
  draw(plot, y) {
    const { all, step } = ticks(this.from, this.until, Math.max(2, plot.width / 110));
    return all.map((at) => {
      const x = round(this.x(at, plot));
      return `<path class="tick" d="M${x} ${y}v5"/><text class="tick" x="${x}" y="${y + 17}" text-anchor="middle">${
        moment(at, step * 1000)}</text>`;
    }).join('');
  }
}

const LABELS = 92, RIGHT = 14;

const svg = (width, height, label, parts) => `<svg width="${width}" height="${height}" viewBox="0 0 ${width} ${
  height}" role="img" aria-label="${escapeText(label)}">${parts.join('')}</svg>`;

// The base class for charts of the processes over a time window.
class Chart {
  constructor(run, axis, inspector, id) {
    Object.assign(this, { run, axis, inspector, host: element(id) });
    axis.listen(this.host, () => this.plot, (x, y, event) => this.click(x, y, event.target));
  }

  get plot() { return { left: LABELS, width: Math.max(100, this.host.clientWidth - LABELS - RIGHT) }; }

  // Renders violations and the selected time as vertical lines.
  // - y: returns the y coordinate of a process, or undefined if it is hidden
  marks(top, bottom, size, y) {
    const { run, axis, plot, inspector } = this, parts = [];
    const isShown = (at) => at !== null && at >= axis.from && at <= axis.until;
    const line = (at, kind, title) => {
      if (isShown(at)) parts.push(`<path class="${kind}" d="M${round(axis.x(at, plot))} ${top}V${bottom}"><title>${escapeText(title)}</title></path>`);
    };
    for (const violation of run.violations) {
      line(violation.at, 'violation', `${violation.name}: ${violation.detail}`);
      const middle = y(run.processes.indexOf(violation.node));
      if (middle === undefined || !isShown(violation.at)) continue;
      parts.push(`<path class="violation-mark" d="M${round(axis.x(violation.at, plot)) - size} ${middle - size}l${2 * size} ${2 * size}m0 -${2 * size}l-${2 * size} ${2 * size}"/>`);
    }
    line(inspector.time, 'cursor', `the selected time, ${moment(inspector.time)}`);
    return parts;
  }
}
