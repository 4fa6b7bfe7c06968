// The whole run: availability, outcomes and latency of the clients' operations, and below them a lane for each process.

const ROW = 26;
// The y coordinates of the operation bars, the latency bars and the first lane.
const OPERATIONS = 90, LATENCY = 154, LANES = 168;

class Timeline extends Chart {
  click(x, y) {
    this.inspector.choose(this.run.rows[Math.floor((y - this.lanesAt) / ROW)] ?? null, this.axis.time(x, this.plot));
  }

  draw() {
    const { run, axis, host, plot } = this, width = host.clientWidth;
    const served = run.column.call.length > 0, quiet = run.processes.length - run.rows.length;
    // Some programs have services besides clients.
    const others = run.processes.every((name, i) => i < run.nodes || /^c\d+$/.test(name)) ? 'clients' : 'other processes';
    this.lanesAt = served ? LANES : 30;
    const incidentsAt = this.lanesAt + run.rows.length * ROW;
    const alertsAt = incidentsAt + run.incidentRows * ROW, alerts = [...new Set((run.alerts ?? []).map(({ name }) => name))];
    const bottom = alertsAt + (run.alerts ? Math.max(1, alerts.length) * ROW : 0), height = bottom + 26;
    const parts = served ? [this.service()] : [];
    parts.push(this.bands(bottom));
    run.rows.forEach((process, row) => parts.push(this.lane(process, this.lanesAt + row * ROW)));
    if (run.incidentRows) parts.push(this.incidents(incidentsAt));
    if (run.alerts) parts.push(this.alerts(alerts, alertsAt));
    const middle = (process) => (run.rows.includes(process) ? this.lanesAt + run.rows.indexOf(process) * ROW + ROW / 2 : undefined);
    parts.push(...this.marks(this.lanesAt - 8, bottom, 6, middle), axis.draw(plot, bottom));
    for (const [, left, right] of axis.visible([this.inspector.axis], plot)) {
      parts.push(`<rect class="window" x="${round(left)}" y="${this.lanesAt - 4}" width="${
        Math.max(2, round(right - left))}" height="${bottom - this.lanesAt + 8}"><title>window of the message diagram</title></rect>`);
    }
    host.innerHTML = svg(width, height, `Lanes of ${run.processes.length} processes over ${duration(run.end)}, with ${run.faults.length} faults.`, parts);
    element('timeline-window').textContent =
      `${moment(axis.from, axis.span)} to ${moment(axis.until, axis.span)}, ${duration(axis.span)} of ${duration(run.end)}${
      quiet ? `; ${quiet === 1 ? '1 client, up all the time, has' : `${count(quiet)} ${others}, up all the time, have`} no lane` : ''}`;
  }

  // Operations by outcome and latency, in bins of the window.
  service() {
    const { run, axis, plot } = this, { call, length, outcome } = run.column;
    const bins = Math.max(20, Math.min(240, Math.floor(plot.width / 5)));
    const of = Array.from({ length: bins }, () => ({ counts: [0, 0, 0, 0], times: [] }));
    const first = lower(call, axis.from), last = upper(call, axis.until);
    const stride = Math.max(1, Math.floor((last - first) / 200000));
    for (let i = first; i < last; i++) {
      const bin = of[Math.min(bins - 1, Math.floor(((call[i] - axis.from) / axis.span) * bins))];
      bin.counts[outcome[i]]++;
      if (outcome[i] === 0 && length[i] && i % stride === 0) bin.times.push(length[i] - 1);
    }
    const most = Math.max(1, ...of.map(({ counts }) => counts[0] + counts[1] + counts[2] + counts[3]));
    let longest = 1e5;
    for (const bin of of) {
      bin.times.sort((a, b) => a - b);
      if (bin.times.length) longest = Math.max(longest, bin.times.at(-1));
    }
    const step = plot.width / bins, parts = [this.availability(of, step)], log = (ns) => Math.log10(Math.max(1e4, ns) / 1e4) / Math.log10(longest / 1e4);
    const names = ['ok', 'failed', 'unknown', 'open'];
    of.forEach(({ counts, times }, i) => {
      const x = round(plot.left + i * step), w = Math.max(1, round(step - 1));
      let y = OPERATIONS;
      counts.forEach((n, kind) => {
        if (!n) return;
        const h = Math.max(1.5, (n / most) * 44);
        y -= h;
        parts.push(`<rect class="op-${names[kind]}" x="${x}" y="${round(y)}" width="${w}" height="${round(h)}"><title>${
          count(n)} ${names[kind]}</title></rect>`);
      });
      if (!times.length) return;
      const at = (q) => times[Math.min(times.length - 1, Math.ceil(q * times.length) - 1)];
      const [low, high] = [at(0.5), at(0.99)].map((t) => LATENCY - log(t) * 48);
      parts.push(`<path class="latency" d="M${round(x + w / 2)} ${round(low)}V${round(high)}"/><path class="median" d="M${x} ${
        round(low)}h${w}"/><title>median ${duration(at(0.5))}, 99 % ${duration(at(0.99))}</title>`);
    });
    const label = (y, name, note) => `<text class="label" x="4" y="${y - 28}">${name}</text><text class="note" x="4" y="${y - 13}">${note}</text>`;
    return `${label(OPERATIONS, 'operations', `${count(most)} at most`)}${label(LATENCY, 'latency', `to ${duration(longest)}`)}<path class="base" d="M${
      plot.left} ${OPERATIONS + 0.5}h${plot.width}M${plot.left} ${LATENCY + 0.5}h${plot.width}"/>${parts.join('')}${
      stride > 1 ? `<text class="note" x="${plot.left}" y="${OPERATIONS + 15}">latencies of every ${stride}th operation</text>` : ''}`;
  }

  // Renders the success rate of operations by invocation time, from 0 at the bottom to 100 % at the top.
  availability(bins, step) {
    const { plot } = this, foot = 36, size = 26, parts = [];
    let path = '', before = null, good = 0, all = 0;
    bins.forEach(({ counts }, i) => {
      const invoked = counts[0] + counts[1] + counts[2] + counts[3];
      if (!invoked) { before = null; return; }
      good += counts[0];
      all += invoked;
      const x = round(plot.left + i * step), y = round(foot - (counts[0] / invoked) * size);
      path += before === null ? `M${x} ${y}` : y === before ? '' : `H${x}V${y}`;
      path += `H${round(plot.left + (i + 1) * step)}`;
      before = y;
      parts.push(`<rect class="hit-area" x="${x}" y="${foot - size}" width="${Math.max(1, round(step))}" height="${size}"><title>${
        percent(counts[0], invoked)} of ${count(invoked)} succeeded</title></rect>`);
    });
    return `<text class="label" x="4" y="24">availability</text><text class="note" x="4" y="39">${all ? `${percent(good, all)} here` : 'no requests'}</text><path class="base" d="M${
      plot.left} ${foot + 0.5}h${plot.width}M${plot.left} ${foot - size - 0.5}h${plot.width}"/>${parts.join('')}<path class="availability" d="${path}"/>`;
  }

  lane(process, y) {
    const { run, axis, plot } = this, { role, clock, disk, output } = run.lanes[process], name = run.processes[process], parts = [];
    const chosen = this.inspector.process === process ? ' chosen' : '';
    parts.push(`<text class="label${chosen}" x="4" y="${y + 17}">${escapeText(name)}</text>`);
    parts.push(`<path class="base" d="M${plot.left} ${y + ROW - 0.5}h${plot.width}"/>`);
    let crowd = null, lastLabelEnd = plot.left;
    const flush = () => {
      if (!crowd) return;
      parts.push(`<rect class="crowd" x="${round(crowd.x)}" y="${y + 4}" width="${Math.max(2, round(crowd.until - crowd.x))}" height="${
        ROW - 9}"><title>${count(crowd.count)} changes, too close to draw: zoom in</title></rect>`);
      crowd = null;
    };
    for (const [{ from, until, kind, label }, a, b] of axis.visible(role, plot)) {
      if (b - a < 1.5) {
        if (crowd && a - crowd.until < 2) { crowd.until = b; crowd.count++; } else { flush(); crowd = { x: a, until: b, count: 1 }; }
        continue;
      }
      flush();
      parts.push(`<rect class="lane ${escapeText(kind)}" x="${round(a)}" y="${y + 3}" width="${round(b - a)}" height="${
        ROW - 7}"><title>${escapeText(`${name}: ${label}, from ${moment(from)} for ${duration(until - from)}`)}</title></rect>`);
      const room = Math.floor((b - a - 8) / 6.4);
      const roomBefore = (a - lastLabelEnd) / 6.4;
      lastLabelEnd = Math.min(b, a + 8 + label.length * 6.4);
      if (kind === 'learner' && label.length > room) {
        // A node is a learner only briefly, and a shortened label could be mistaken for "leader".
        if (roomBefore > label.length + 3) parts.push(`<text class="in-lane" x="${round(a - 3)}" y="${y + 17}" text-anchor="end">learner →</text>`);
      } else if (room > 2 && label) {
        const whole = label.length > room ? label.replace(/ · term \d+$/, '') : label;
        const text = whole.length > room ? `${whole.slice(0, Math.max(1, room - 1))}…` : whole;
        parts.push(`<text class="in-lane ${escapeText(kind)}" x="${round(a + 5)}" y="${y + 17}">${escapeText(text)}</text>`);
      }
    }
    flush();
    for (const [{ from, until, kind, label }, a, b] of axis.visible(clock, plot)) {
      parts.push(`<path class="${escapeText(kind)}" d="M${round(a)} ${y + 2.5}H${round(Math.max(a + 2, b))}"><title>${
        escapeText(`the clock of ${name}: ${label}, from ${moment(from)} to ${moment(until)}`)}</title></path>`);
    }
    if (disk.length) parts.push(this.disk(disk, name, y));
    for (const [{ from, kind, label }, a] of axis.visible(output, plot)) {
      if (from < axis.from) continue;
      parts.push(`<path class="${escapeText(kind)}" d="M${round(a)} ${y + ROW - 4}v${kind === 'output' ? -5 : 7 - ROW}"><title>${
        escapeText(`output of ${name} at ${moment(from)}: ${label}`)}</title></path>`);
    }
    return parts.join('');
  }

  // Renders the disk strip. Its opacity shows the fraction of time with unsynced writes.
  disk(pieces, name, y) {
    const { axis, plot } = this, bins = Math.ceil(plot.width / 3), held = new Float64Array(bins), size = axis.span / bins, parts = [];
    for (const piece of pieces) {
      const from = Math.max(axis.from, piece.from), until = Math.min(axis.until, piece.until);
      for (let bin = Math.floor((from - axis.from) / size); bin < bins && axis.from + bin * size < until; bin++) {
        held[bin] += Math.min(until, axis.from + (bin + 1) * size) - Math.max(from, axis.from + bin * size);
      }
    }
    for (let bin = 0; bin < bins;) {
      const level = Math.ceil((held[bin] / size) * 4);
      let end = bin, sum = 0;
      while (end < bins && Math.ceil((held[end] / size) * 4) === level) sum += held[end++];
      if (level > 0) {
        const words = `${percent(sum, (end - bin) * size)} of the time`;
        parts.push(`<path class="disk level-${Math.min(4, level)}" d="M${round(plot.left + bin * 3)} ${y + ROW - 3}H${
          round(Math.min(plot.left + plot.width, plot.left + end * 3))}"><title>${escapeText(`${name} has unsynced writes ${words}`)}</title></path>`);
      }
      bin = end;
    }
    return parts.join('');
  }

  // A bar for each incident, with a mark for each action, refused request and alert.
  incidents(top) {
    const { run, axis, plot } = this, parts = [`<text class="label" x="4" y="${top + 17}">incidents</text>`], labelEnds = [];
    for (const [{ row, kind, label, title, marks }, a, b] of axis.visible(run.incidents, plot)) {
      const y = top + row * ROW, length = label.length * 6.2, x = Math.max(plot.left, Math.min(a, plot.left + plot.width - length));
      parts.push(`<rect class="${kind}" x="${round(a)}" y="${y + 15}" width="${round(Math.max(2, b - a))}" height="10"><title>${escapeText(title)}</title></rect>`);
      if (label && x >= (labelEnds[row] ?? 0)) {
        labelEnds[row] = x + length;
        parts.push(`<text class="incident-name" x="${round(x)}" y="${y + 12}">${escapeText(label)}</text>`);
      }
      let markX = -Infinity;
      for (const mark of marks.filter(({ at }) => at >= axis.from && at <= axis.until)) {
        // Marks of the same moment stand side by side.
        markX = Math.max(axis.x(mark.at, plot), markX + 9);
        parts.push(`<rect class="hit-area" x="${round(markX)}" y="${y + 15}" width="9" height="10"><title>${escapeText(`${moment(mark.at)}: ${mark.title}`)}</title></rect>`);
        parts.push(`<text class="incident-mark ${mark.kind}" x="${round(markX + 1)}" y="${y + 24}">${mark.symbol}</text>`);
      }
    }
    return parts.join('');
  }

  // A lane for each alert that fired. The edges of the faults reach down across them.
  alerts(names, top) {
    const { run, axis, plot } = this, parts = [`<text class="label" x="4" y="${top + 17}">alerts</text>`];
    if (!names.length) parts.push(`<text class="note" x="${plot.left + 5}" y="${top + 17}">no alert fired</text>`);
    names.forEach((name, row) => {
      const y = top + row * ROW, shown = [...axis.visible(run.alerts.filter((alert) => alert.name === name), plot)];
      parts.push(`<path class="base" d="M${plot.left} ${y + ROW - 0.5}h${plot.width}"/>`);
      for (const [{ instance, from, until }, a, b] of shown) {
        parts.push(`<rect class="alert" x="${round(a)}" y="${y + 3}" width="${round(Math.max(2, b - a))}" height="${ROW - 7}"><title>${
          escapeText(`${name}${instance && ` for ${instance}`}: fired from ${moment(from)} to ${moment(until)}`)}</title></rect>`);
      }
      const x = Math.min(shown[0]?.[1] ?? plot.left, plot.left + plot.width - name.length * 7);
      parts.push(`<text class="alert-name" x="${round(x + 5)}" y="${y + 17}">${escapeText(name)}</text>`);
    });
    return parts.join('');
  }

  // Renders faults as bands across the affected lanes.
  bands(bottom) {
    const { run, axis, plot } = this, parts = [], taken = [];
    for (const fault of run.faults) {
      for (const [{ from, until, what, hosts }, a, b] of axis.visible(fault.strikes, plot)) {
        const title = `<title>${escapeText(`${what}: from ${moment(from)} to ${moment(until)}; “${fault.name}”: ${fault.words} in total`)}</title>`;
        run.rows.forEach((process, row) => {
          if (hosts.includes(process)) parts.push(`<rect class="fault" x="${round(a)}" y="${this.lanesAt + row * ROW}" width="${
            round(Math.max(2, b - a))}" height="${ROW - 1}">${title}</rect>`);
        });
        parts.push(`<path class="fault-edge" d="M${round(a)} ${this.lanesAt - 8}V${bottom}"/>`);
        const room = Math.min(34, Math.floor((plot.left + plot.width - a) / 6.2)), full = `↯ ${what}`;
        const name = full.length > room ? `${full.slice(0, room - 1)}…` : full, ends = a + name.length * 6.2 + 8;
        if (room > 3 && !taken.some(([x, end]) => a < end && ends > x)) {
          taken.push([a, ends]);
          parts.push(`<text class="fault-name" x="${round(a + 3)}" y="${this.lanesAt - 6}">${escapeText(name)}${title}</text>`);
        }
      }
    }
    return parts.join('');
  }
}
