// The space-time diagram: a horizontal line per process and an arrow per message. Falls back to histograms if there
// are too many messages.

const MAX_MESSAGES = 1500, MAX_ROWS = 40;

class Spacetime extends Chart {
  constructor(run, axis, inspector, id) {
    super(run, axis, inspector, id);
    this.hidden = new Set();
    // Show clients if the nodes exchange no messages with each other.
    const { from, to } = run.column;
    this.clients = (run.lanes.some(({ output }, p) => p >= run.nodes && output.length) && run.processes.length <= 12)
      || !from.some((sender, i) => sender < run.nodes && to[i] < run.nodes);
    element('show-clients').checked = this.clients;
    this.filter = '';
    this.listKinds();
  }

  get gap() { return this.rows.length > 16 ? 22 : this.rows.length > 8 ? 34 : 52; }

  y(process) { return 22 + this.rowOf.get(process) * this.gap; }

  listKinds() {
    const { run } = this, counts = run.kinds.map(() => 0);
    for (const kind of run.column.kind) counts[kind]++;
    element('kinds').innerHTML = run.kinds.map((name, kind) => (counts[kind]
      ? `<label><input type="checkbox" checked data-kind="${kind}"> ${escapeText(name)} <small>${count(counts[kind])}</small></label>` : '')).join('');
    element('kinds').addEventListener('change', ({ target }) => {
      const kind = Number(target.dataset.kind);
      if (target.checked) this.hidden.delete(kind); else this.hidden.add(kind);
      this.draw();
    });
  }

  // Selects the rows to render: nodes, plus clients if they are enabled or on the highlighted path.
  chooseRows() {
    const { run, inspector } = this, words = this.filter.toLowerCase().split(/[\s,]+/).filter(Boolean);
    let rows = run.processes.map((_, p) => p).filter((p) => p < run.nodes || this.clients || inspector.lit.processes.has(p));
    if (words.length) rows = rows.filter((p) => words.includes(run.processes[p].toLowerCase()));
    const all = rows.length;
    if (rows.length > MAX_ROWS) {
      const concerned = new Set([inspector.process, ...inspector.lit.processes]);
      for (const { node } of run.violations) concerned.add(run.processes.indexOf(node));
      for (const { strikes } of run.faults) for (const { hosts } of strikes) if (hosts.length < 8) hosts.forEach((h) => concerned.add(h));
      rows = [...rows.filter((p) => concerned.has(p)), ...rows.filter((p) => !concerned.has(p))].slice(0, MAX_ROWS).sort((a, b) => a - b);
    }
    this.left = all - rows.length;
    this.rows = rows;
    this.rowOf = new Map(rows.map((p, row) => [p, row]));
  }

  draw() {
    const { run, axis, host, plot } = this;
    this.chooseRows();
    const { kind, from, to } = run.column, [first, last] = run.messagesIn(axis.from, axis.until);
    const isDrawn = this.filters(), shown = [];
    let inWindow = 0;
    // Stop at the limit; `counts` then computes the exact total.
    for (let m = first; m <= last && inWindow <= MAX_MESSAGES; m++) {
      if (!isDrawn.kind[kind[m - 1]] || !isDrawn.process[from[m - 1]] || !isDrawn.process[to[m - 1]]) continue;
      if (run.sent[m - 1] < axis.from && run.endsAt(m) < axis.from) continue;
      if (++inWindow <= MAX_MESSAGES) shown.push(m);
    }
    let counted = '';
    if (inWindow > MAX_MESSAGES) [inWindow, counted] = this.counts(first, last, isDrawn);
    const width = host.clientWidth, bottom = 22 + (this.rows.length - 1) * this.gap + 20, height = bottom + 26;
    const parts = [this.conditions(), this.lines()];
    if (inWindow <= MAX_MESSAGES) parts.push(this.syncs(), ...shown.map((m) => this.message(m))); else parts.push(counted);
    const middle = (process) => (this.rowOf.has(process) ? this.y(process) : undefined);
    parts.push(...this.marks(4, bottom, 7, middle), this.litEvents(), axis.draw(plot, bottom));
    host.innerHTML = svg(width, height, `${count(inWindow)} messages between ${this.rows.length} processes from ${
      moment(axis.from, axis.span)} to ${moment(axis.until, axis.span)}`, parts);
    this.shown = inWindow <= MAX_MESSAGES ? shown : [];
    const rest = this.left ? ` ${this.left} of ${this.left + this.rows.length} processes are hidden; use the filter above.` : '';
    const clients = this.clients || run.nodes === run.processes.length ? '' : ' between nodes';
    element('spacetime-window').textContent = `${moment(axis.from, axis.span)} to ${moment(axis.until, axis.span)}: ${
      count(inWindow)} ${inWindow === 1 ? 'message' : 'messages'}${clients}${inWindow > MAX_MESSAGES
      ? `, counted by process and time; zoom in to fewer than ${count(MAX_MESSAGES)} to see each` : ''}.${rest}`;
  }

  // Returns the filters as lookup tables, because they may be applied to a million messages.
  filters() {
    return {
      kind: Uint8Array.from(this.run.kinds, (_, kind) => (this.hidden.has(kind) ? 0 : 1)),
      process: Uint8Array.from(this.run.processes, (_, process) => (this.rowOf.has(process) ? 1 : 0)),
    };
  }

  // Renders the background: process states such as down, paused or slow, and fault bands.
  conditions() {
    const { run, axis, plot } = this, parts = [];
    for (const process of this.rows) {
      for (const [{ kind, label }, a, b] of axis.visible(run.lanes[process].role, plot)) {
        if (kind === 'up') continue;
        parts.push(`<rect class="lane thin ${escapeText(kind)}" x="${round(a)}" y="${this.y(process) - 6}" width="${Math.max(1, round(b - a))}" height="12"><title>${
          escapeText(`${run.processes[process]}: ${label}`)}</title></rect>`);
      }
    }
    for (const fault of run.faults) {
      for (const [{ what, hosts }, a, b] of axis.visible(fault.strikes, plot)) {
        for (const host of hosts.filter((host) => this.rowOf.has(host))) {
          parts.push(`<rect class="fault" x="${round(a)}" y="${this.y(host) - 12}" width="${round(Math.max(2, b - a))}" height="24"><title>${
            escapeText(`${what}; “${fault.name}”: ${fault.words} in total`)}</title></rect>`);
        }
      }
    }
    return parts.join('');
  }

  lines() {
    const { run, plot } = this;
    return this.rows.map((process) => `<text class="label${this.inspector.process === process ? ' chosen' : ''}" x="4" y="${
      this.y(process) + 4}">${escapeText(run.processes[process])}</text><path class="life" d="M${plot.left} ${
      this.y(process)}h${plot.width}"/>`).join('');
  }

  // Renders disk syncs as bars below each process's line.
  syncs() {
    const { run, axis, plot } = this, parts = [];
    for (const process of this.rows) {
      const y = this.y(process) + 7;
      for (const [{ from, until, open }, a, b] of axis.visible(run.syncs[process], plot)) {
        parts.push(`<rect class="sync${open ? ' open' : ''}" x="${round(a)}" y="${y}" width="${Math.max(1.5, round(b - a))}" height="4"><title>${
          escapeText(`${run.processes[process]} syncs its disk from ${moment(from)}${open ? ', unfinished at the end of the run' : ` for ${duration(until - from)}`}`)}</title></rect>`);
      }
    }
    return parts.join('');
  }

  message(m) {
    const { run, axis, plot, inspector } = this, { from, to } = run.column, fate = run.fate(m);
    const x1 = axis.x(run.sent[m - 1], plot), y1 = this.y(from[m - 1]), y2 = this.y(to[m - 1]);
    let x2 = axis.x(run.endsAt(m), plot), end = y2;
    // A message that is dropped immediately, or sent as the run ends, gets a stub that shows its direction.
    const isStub = (fate.lost || fate.underWay) && x2 - x1 < 6;
    if (isStub) { end = y1 + (y2 - y1) * 0.4; x2 = x1 + 6; }
    const kind = fate.lost ? 'lost' : fate.underWay ? 'under-way' : fate.held ? 'held' : fate.copy ? 'copy' : fate.fault ? 'affected' : 'delivered';
    const lit = inspector.lit.messages.has(m) ? ' lit' : inspector.lit.messages.size ? ' dim' : '';
    const [a, b] = clip(x1, y1, x2, end, plot.left, plot.left + plot.width + (isStub ? 8 : 0));
    if (!a) return '';
    const stroke = `M${round(a[0])} ${round(a[1])}L${round(b[0])} ${round(b[1])}`;
    let mark = '';
    if (fate.lost) mark = `<path class="cross${lit}" d="M${round(x2 - 3.5)} ${round(end - 3.5)}l7 7m0 -7l-7 7"/>`;
    else if (!fate.underWay && b[0] === x2) {
      const slope = Math.atan2(end - y1, x2 - x1), wing = (turn) => `${round(x2 - 6 * Math.cos(slope + turn))} ${round(end - 6 * Math.sin(slope + turn))}`;
      mark = `<path class="head ${kind}${lit}" d="M${wing(0.4)}L${round(x2)} ${round(end)}L${wing(-0.4)}"/>`;
    }
    return `<g class="message" data-message="${m}"><path class="hit" d="${stroke}"/><path class="stroke ${kind}${lit}" d="${stroke}"/>${mark}<title>${
      escapeText(describe(run, m))}</title></g>`;
  }

  // Returns the message count and histograms of sent, received and lost messages. May scan a million messages.
  counts(first, last, isDrawn) {
    const { run, axis, plot } = this, { from, to, kind, fate } = run.column, { sent, ended } = run, bins = Math.floor(plot.width / 4);
    const all = run.processes.map((_, p) => (isDrawn.process[p] ? new Float64Array(bins * 3) : null));
    const scale = bins / axis.span, start = axis.from;
    let inWindow = 0;
    for (let i = first - 1; i < last; i++) {
      const sender = all[from[i]], receiver = all[to[i]];
      if (!sender || !receiver || !isDrawn.kind[kind[i]]) continue;
      const left = Math.floor((sent[i] - start) * scale), end = Math.floor((ended[i] - start) * scale);
      if (left < 0 && end < 0) continue;
      inWindow++;
      if (left >= 0 && left < bins) sender[left * 3]++;
      if (end < 0 || end >= bins || !run.endIn[i]) continue;
      if ((fate[i] & 31) > 2) sender[end * 3 + 2]++; else receiver[end * 3 + 1]++;
    }
    const sums = new Map(this.rows.map((p) => [p, all[p]]));
    let most = 1;
    for (const of of sums.values()) for (const value of of) most = Math.max(most, value);
    const parts = [], room = this.gap / 2 - 4, names = ['left', 'arrived', 'lost'];
    for (const [process, of] of sums) {
      const paths = ['', '', ''];
      for (let bin = 0; bin < bins; bin++) {
        for (let what = 0; what < 3; what++) {
          const value = of[bin * 3 + what];
          if (!value) continue;
          const h = Math.max(1, (value / most) * room), x = round(plot.left + (bin + (what === 2 ? 0.6 : 0.3)) * (plot.width / bins));
          paths[what] += `M${x} ${this.y(process)}v${round(what === 1 ? h : -h)}`;
        }
      }
      paths.forEach((d, what) => { if (d) parts.push(`<path class="counted ${names[what]}" d="${d}"/>`); });
    }
    return [inWindow, `${parts.join('')}<text class="note" x="${plot.left}" y="10">up: sent, down: received, red: lost; at most ${
      count(most)} in ${duration(axis.span / bins)}</text>`];
  }

  litEvents() {
    const { run, axis, plot, inspector } = this, parts = [];
    for (const event of inspector.lit.events) {
      const process = run.column.process[event - 1] - 1, at = run.timeOf(event);
      if (!this.rowOf.has(process) || at < axis.from || at > axis.until) continue;
      parts.push(`<circle class="lit-event" cx="${round(axis.x(at, plot))}" cy="${this.y(process)}" r="4"/>`);
    }
    return parts.join('');
  }

  click(x, y, target) {
    const message = target.closest && target.closest('[data-message]');
    if (message) return this.inspector.follow(Number(message.dataset.message));
    const row = Math.round((y - 22) / this.gap), process = this.rows[row];
    this.inspector.choose(process === undefined ? null : process, this.axis.time(x, this.plot));
  }
}

// Clips a line to the chart. Returns its endpoints, or nulls if it is outside.
function clip(x1, y1, x2, y2, left, right) {
  if (x2 < left || x1 > right) return [null, null];
  const at = (x) => [x, x2 === x1 ? y1 : y1 + ((x - x1) / (x2 - x1)) * (y2 - y1)];
  return [x1 < left ? at(left) : [x1, y1], x2 > right ? at(right) : [x2, y2]];
}

// Describes a message: its kind, endpoints, send time, content and outcome.
function describe(run, m) {
  const { from, to } = run.column, words = run.text('words', m - 1), fate = run.fate(m);
  const took = duration(run.endsAt(m) - run.sent[m - 1]);
  let what = fate.underWay ? 'still in flight at the end' : fate.lost ? `lost after ${took}: ${fate.lost.replace('_', ' ')}` : `arrived after ${took}`;
  if (fate.waited) what += ' and was queued, because the process was paused or busy';
  if (fate.held) what += ', held in transit';
  if (fate.copy) what = `a network duplicate, ${what}`;
  if (fate.fault) what += `, affected by “${fate.fault.name}”`;
  return `${run.kindOf(m)} ${run.processes[from[m - 1]]} → ${run.processes[to[m - 1]]} at ${moment(run.sent[m - 1])}${
    words ? `: ${words}` : ''}; ${what}`;
}
