// Renders the nodes of a mesh, and the links that carried messages, at a selected time.

// Above this number of nodes, the layout is a circle and names appear only under the pointer.
const MAX_LAYOUT_NODES = 200;

class Topology {
  constructor(run, inspector) {
    Object.assign(this, { run, inspector, host: element('topology'), slider: element('topology-time'), followed: inspector.time });
    const { from, to } = run.column, links = new Set();
    for (let i = 0; i < from.length; i++) if (from[i] < run.nodes && to[i] < run.nodes) links.add(this.link(i));
    this.links = [...links].map((link) => [Math.floor(link / run.nodes), link % run.nodes]);
    this.positions = this.layout();
    this.time = this.worstMoment();
    this.slider.addEventListener('input', () => {
      this.time = (this.slider.value / 1000) * run.end;
      this.draw();
    });
  }

  // Returns the ID of the undirected link that a message used.
  link(row) {
    const { from, to } = this.run.column;
    return Math.min(from[row], to[row]) * this.run.nodes + Math.max(from[row], to[row]);
  }

  piece(node, time) {
    const pieces = this.run.lanes[node].role;
    return pieces[search(pieces.length, (i) => pieces[i].from > time) - 1] ?? { kind: 'down', label: 'down' };
  }

  // Samples 100 times and returns the one with the fewest nodes in service.
  worstMoment() {
    const nodes = this.positions.map((_, node) => node);
    const missing = (time) => nodes.filter((node) => /idle|down|paused|revoked/.test(this.piece(node, time).kind)).length;
    const moments = Array.from({ length: 100 }, (_, i) => ((i + 0.5) / 100) * this.run.end);
    const counts = moments.map(missing);
    return moments[counts.lastIndexOf(Math.max(...counts))];
  }

  // Returns the hop count between each pair of nodes. Disconnected nodes count as far apart.
  distances() {
    const { nodes } = this.run, neighbors = Array.from({ length: nodes }, () => []);
    for (const [a, b] of this.links) { neighbors[a].push(b); neighbors[b].push(a); }
    return neighbors.map((_, first) => {
      const distances = new Map([[first, 0]]);
      for (const [node, distance] of distances) {
        for (const next of neighbors[node]) if (!distances.has(next)) distances.set(next, distance + 1);
      }
      return neighbors.map((_, node) => distances.get(node) ?? Math.sqrt(nodes));
    });
  }

  // Begins with a circle, and then reduces the stress (Gansner, Koren and North, "Graph drawing by stress majorization", 2004).
  layout() {
    const { nodes } = this.run, turn = (2 * Math.PI) / nodes;
    const positions = Array.from({ length: nodes }, (_, i) => [Math.sin(i * turn), -Math.cos(i * turn)]);
    if (nodes > MAX_LAYOUT_NODES || this.links.length * 4 > nodes * nodes) return positions;
    const distances = this.distances();
    for (let pass = 0; pass < 100; pass++) {
      positions.forEach(([x, y], node) => {
        let sumX = 0, sumY = 0, weights = 0;
        positions.forEach(([otherX, otherY], other) => {
          if (other === node) return;
          const wanted = distances[node][other], weight = wanted ** -2;
          const stretch = wanted / (Math.hypot(x - otherX, y - otherY) || 1);
          sumX += weight * (otherX + stretch * (x - otherX));
          sumY += weight * (otherY + stretch * (y - otherY));
          weights += weight;
        });
        if (weights) positions[node] = [sumX / weights, sumY / weights];
      });
    }
    return positions;
  }

  lossyLinks() {
    const { run, time } = this, [first, last] = run.messagesIn(time - 1e9, time + 1e9), lossy = new Set();
    for (let row = first - 1; row < last; row++) if (run.column.fate[row] % 32 >= 3) lossy.add(this.link(row));
    return lossy;
  }

  draw() {
    const { run, inspector, host } = this;
    if (inspector.time !== null && inspector.time !== this.followed) this.time = this.followed = inspector.time;
    const width = Math.min(host.clientWidth, 640), height = 360, isSmall = run.nodes <= MAX_LAYOUT_NODES;
    const radius = Math.max(2, Math.min(16, 90 / Math.sqrt(run.nodes)));
    const [x, y] = [width, height].map((size, axis) => {
      const all = this.positions.map((position) => position[axis]), low = Math.min(...all), span = Math.max(...all) - low || 1;
      return all.map((value) => round(32 + ((value - low) / span) * (size - 64)));
    });
    const lossy = this.lossyLinks();
    const parts = this.links.slice(0, 5000).map(([a, b]) =>
      `<path class="${lossy.has(a * run.nodes + b) ? 'stroke lost' : 'stroke'}" d="M${x[a]} ${y[a]}L${x[b]} ${y[b]}"/>`);
    this.positions.forEach((_, node) => {
      const { kind, label } = this.piece(node, this.time), name = escapeText(run.processes[node]);
      parts.push(`<circle class="lane ${escapeText(kind)}" cx="${x[node]}" cy="${y[node]}" r="${round(radius)}"><title>${
        name}: ${escapeText(label || 'up')}</title></circle>`);
      const note = kind.includes('revoked') ? 'revoked' : kind.includes('leading') ? '★' : '';
      if (note) parts.push(`<text class="note" x="${x[node]}" y="${round(y[node] - radius - 4)}" text-anchor="middle">${note}</text>`);
      if (isSmall && radius > 9) {
        parts.push(`<text class="in-lane ${escapeText(kind)}" x="${x[node]}" y="${y[node] + 4}" text-anchor="middle">${name}</text>`);
      }
    });
    host.innerHTML = svg(width, height, `${count(run.nodes)} nodes with ${count(this.links.length)} links.`, parts);
    this.slider.value = Math.round((this.time / run.end) * 1000);
    element('topology-moment').textContent = moment(this.time);
  }
}
