// Renders a linearizability violation: the key's operations as bars, the longest linearization as a line through
// them, and the operation that cannot be linearized.

function drawOrder(run, inspector) {
  const host = element('order');
  if (!host || !run.explanation) return;
  const { operation, order, around } = run.explanation;
  const all = new Map([...order, ...around, operation].map((line) => [line.number, line]));
  const until = operation.end === null ? run.end : operation.end;
  const others = [...all.values()].filter((line) => line.number !== operation.number).sort((a, b) => a.call - b.call);
  // Show only the first and last operations of a long proof.
  const lines = [...(others.length > 40 ? [...others.slice(0, 20), ...others.slice(-20)] : others), operation].sort((a, b) => a.call - b.call);
  // Each operation gets its own row, so that even a short one has room for its label.
  const left = 52, width = Math.max(300, host.clientWidth), inner = width - left - 14, gap = 34;
  const from = Math.min(...lines.map((l) => l.call)), to = Math.max(until, ...lines.map((l) => (l.end === null ? l.call : l.end)));
  const x = (t) => left + ((t - from) / Math.max(1, to - from)) * inner, y = (line) => 24 + lines.findIndex(({ number }) => number === line.number) * gap;
  const height = 24 + lines.length * gap + 24, parts = [];
  const linear = order.filter(({ number }) => lines.some((line) => line.number === number));
  // Each operation takes effect after its predecessor and within its own interval.
  const points = [];
  let after = from;
  for (const line of linear) {
    after = Math.max(after, line.call);
    points.push([x(after), y(line)]);
  }
  for (const line of lines) {
    const end = line.end === null ? to : line.end, culprit = line.number === operation.number;
    const start = x(line.call), w = Math.max(4, x(end) - start), row = y(line);
    // Put the label where it fits: inside, after or before the bar.
    const label = line.text.replace(/^\S+: /, '').replace(/ \([^()]*\)$/, '');
    const places = [{ at: start + 4, room: w - 8 }, { at: start + w + 6, room: width - start - w - 8 }, { at: start - 6, room: start - left - 8, anchor: 'end' }];
    const place = places.find(({ room }) => room >= 6.5 * label.length) || places.reduce((a, b) => (b.room > a.room ? b : a));
    const room = Math.floor(place.room / 6.5);
    parts.push(`<text class="label" x="4" y="${row + 4}">${escapeText(line.process)}</text>`);
    parts.push(`<g class="bar${culprit ? ' culprit' : ''}${line.end === null ? ' open' : ''}" tabindex="0" role="button" data-operation="${line.number}"><rect x="${round(start)}" y="${row - 10}" width="${round(w)}" height="20" rx="3"/><title>${
      escapeText(`${line.text} by ${line.process}, operation ${line.number}, from ${moment(line.call)} to ${line.end === null ? 'the end: its outcome is unknown' : moment(line.end)}`)}</title><text x="${
      round(place.at)}" y="${row + 4}" text-anchor="${place.anchor || 'start'}">${escapeText(label.length > room ? `${label.slice(0, room - 1)}…` : label)}</text>${
      culprit ? `<text class="verdict" x="${round(Math.min(start, width - 150))}" y="${row - 13}">✗ cannot be linearized</text>` : ''}</g>`);
  }
  if (points.length > 1) parts.push(`<path class="through" d="M${points.map(([a, b]) => `${round(a)} ${round(b)}`).join('L')}"/>`);
  points.forEach(([a, b], i) => parts.push(`<circle class="taken" cx="${round(a)}" cy="${round(b)}" r="3"><title>${linear.length - i === 1 ? 'the last' : `${i + 1}`} of the operations shown, in linearization order</title></circle>`));
  const { all: marks, step } = ticks(from, Math.max(to, from + 1), Math.max(2, inner / 110));
  for (const at of marks) parts.push(`<path class="tick" d="M${round(x(at))} ${height - 24}v5"/><text class="tick" x="${round(x(at))}" y="${height - 6}" text-anchor="middle">${moment(at, step * 1000)}</text>`);
  host.innerHTML = svg(width, height, `Operations of the key by client; operation ${operation.number} cannot be linearized`, parts);
  element('order-note').textContent = all.size > lines.length ? `${count(lines.length)} of ${count(all.size)} operations are shown: the first and the last ones.` : '';
  const follow = (target) => {
    const bar = target.closest('[data-operation]');
    if (bar) inspector.followOperation(Number(bar.dataset.operation));
  };
  host.onclick = ({ target }) => follow(target);
  host.onkeydown = (event) => { if (event.key === 'Enter' || event.key === ' ') { follow(event.target); event.preventDefault(); } };
}
