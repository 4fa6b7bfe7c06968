// The inspector: shows the selected process state, message, operation or log entry, and highlights its causal path.

const MAX_PATH_EVENTS = 4000;

class Inspector {
  constructor(run) {
    Object.assign(this, { run, process: null, time: null, message: null, changed: () => {} });
    this.clear();
  }

  clear() { this.lit = { messages: new Set(), events: new Set(), processes: new Set() }; }

  // Selects a process at a time, and shows its latest event, its state and what changed.
  choose(process, time) {
    if (process === null || !this.run.hasTrace) return;
    this.clear();
    Object.assign(this, { process, time, message: null });
    const event = this.run.stepBefore(process, time);
    this.showState(process, event);
    this.changed();
  }

  // Selects an event of a process by event number.
  step(process, event) {
    this.clear();
    Object.assign(this, { process, time: this.run.timeOf(event), message: null });
    this.showState(process, event);
    this.changed();
  }

  light(events, messages) {
    const { run } = this;
    this.clear();
    for (const event of events) {
      this.lit.events.add(event);
      const process = run.column.process[event - 1];
      if (process) this.lit.processes.add(process - 1);
      if (run.column.event[event - 1] === 0 && run.column.detail[event - 1]) this.lit.messages.add(run.column.detail[event - 1]);
    }
    for (const m of messages) this.lit.messages.add(m);
    for (const m of this.lit.messages) {
      this.lit.processes.add(run.column.from[m - 1]);
      this.lit.processes.add(run.column.to[m - 1]);
    }
  }

  // Highlights the causes and effects of a message.
  follow(m) {
    const { run } = this, before = run.causes(run.column.sentIn[m - 1]);
    const arrived = run.endIn[m - 1] && !run.fate(m).lost ? run.endIn[m - 1] : 0;
    const { found, cut } = arrived ? run.consequences(arrived, MAX_PATH_EVENTS) : { found: [], cut: false };
    const sent = found.length < 400 ? found.flatMap((event) => run.sentDuring(event)) : [];
    this.light([...before, ...found], [m, ...sent]);
    Object.assign(this, { process: null, time: null, message: m });
    const later = arrived ? run.sentDuring(arrived) : [];
    this.show(`<h3>${escapeText(run.kindOf(m))} <small>message ${count(m)}</small></h3><p>${escapeText(describe(run, m))}.</p>
      ${this.chain('Causes', before)}
      ${this.list('Direct effects', later)}
      <p class="quiet">${count(found.length)} ${found.length === 1 ? 'event follows' : 'events follow'} from it${cut ? `, and more: only the first ${count(MAX_PATH_EVENTS)} are highlighted` : ''}, excluding later timers.</p>`);
    this.changed();
  }

  // Highlights the causal chain from an operation's request to its response.
  followOperation(number) {
    const { run } = this, operation = run.operationAt.get(number), row = run.column.number.indexOf(number);
    const text = row < 0 ? `operation ${number}` : describeOperation(run, row);
    if (!operation) {
      this.show(`<h3>Operation ${number}</h3><p>${escapeText(text)}</p>`);
      return this.changed();
    }
    const after = run.consequences(operation.asked, MAX_PATH_EVENTS);
    const back = operation.answered ? run.causes(operation.answered) : [];
    const path = new Set([...back, ...(back.length ? [] : after.found), operation.asked]);
    this.light([...path], []);
    Object.assign(this, { process: null, time: run.timeOf(operation.asked), message: null });
    const end = operation.answered ? run.timeOf(operation.answered) : run.end;
    this.show(`<h3>Operation ${count(number)}</h3><p>${escapeText(text)}.</p>${operation.answered
      ? this.chain('Path to the response', back) : '<p>The operation has no response. All its effects are highlighted.</p>'}`);
    this.reveal(run.timeOf(operation.asked), end);
    this.changed();
  }

  // Shows when a log entry reached each node, and when each node learned that it was committed.
  followEntry(index) {
    const { run } = this, reached = [], events = [];
    for (let process = 0; process < run.nodes; process++) {
      const first = { last: 0, commit: 0 };
      for (const row of run.changesOf[process]) {
        const name = run.names[run.column.changeName[row]];
        if (first[name] === 0 && Number(run.text('value', row)) >= index) first[name] = run.column.changeIn[row];
      }
      if (!first.last) continue;
      events.push(...Object.values(first).filter(Boolean));
      reached.push(`<tr><th>${escapeText(run.processes[process])}</th><td>${moment(run.timeOf(first.last))}</td><td>${
        first.commit ? moment(run.timeOf(first.commit)) : 'never'}</td></tr>`);
    }
    // Highlight the entry's replication and commit notifications, starting at its first append.
    const first = Math.min(...events);
    this.light([...new Set(events.flatMap((event) => [event, ...run.causes(event).filter((cause) => cause >= first)]))], []);
    this.show(`<h3>Entry ${count(index)}</h3><p>When each log first reached this index, and when each node learned that it was committed. A log that was
      truncated may have held a different entry at this index earlier.</p><table><tr><th></th><th>in the log</th><th>committed</th></tr>${reached.join('')}</table>`);
    if (events.length) this.reveal(Math.min(...events.map((e) => run.timeOf(e))), Math.max(...events.map((e) => run.timeOf(e))));
    this.changed();
  }

  chain(title, events) {
    const { run } = this, lines = events.slice(0, 60).map((event) => {
      const process = run.column.process[event - 1], at = moment(run.timeOf(event));
      const who = process ? `<button data-step="${process - 1},${event}">${escapeText(run.processes[process - 1])}</button>` : '';
      return `<li>${at} ${who} ${escapeText(this.cause(event))}</li>`;
    });
    const more = events.length > 60 ? `<li>… and ${count(events.length - 60)} earlier events</li>` : '';
    return events.length ? `<h4>${title}</h4><ol>${lines.join('')}${more}</ol>` : '';
  }

  list(title, messages) {
    const { run } = this;
    if (!messages.length) return '';
    const lines = messages.slice(0, 20).map((m) => `<li><button data-follow="${m}">${escapeText(run.kindOf(m))} → ${
      escapeText(run.processes[run.column.to[m - 1]])}</button></li>`);
    const more = messages.length > 20 ? `<li>… and ${messages.length - 20} more</li>` : '';
    return `<h4>${title}</h4><ul>${lines.join('')}${more}</ul>`;
  }

  // Returns a button that traces the message that an event handled.
  origin(event) {
    const { run } = this, kind = run.column.event[event - 1], number = run.column.detail[event - 1];
    return (kind === 0 || kind === 4) && number ? `<button data-follow="${number}">trace message</button>` : '';
  }

  // Returns a description of an event.
  cause(event) {
    const { run } = this, { detail } = run.column, number = detail[event - 1];
    switch (run.column.event[event - 1]) {
      case 0: return number ? `← ${run.kindOf(number)} from ${run.processes[run.column.from[number - 1]]}: ${run.text('words', number - 1)}` : 'a message arrives';
      case 1: return `timer ${number} fires`;
      case 2: return `sync ${number} completes`;
      case 3: return 'starts';
      case 4: return number ? `handles ${run.kindOf(number)} from ${run.processes[run.column.from[number - 1]]}, queued since ${moment(run.endsAt(number))}` : 'handles a request';
      case 5: return 'finds a connection closed';
      case 6: return 'a fault begins or ends';
      case 7: return 'receives a work or resource notification';
      case 9: return 'a message bounces: no connection';
      default: return number ? `operation ${number - 1} is invoked` : 'continues';
    }
  }

  showState(process, event) {
    const { run } = this, steps = run.steps[process], position = lower(steps, event);
    const before = position > 0 ? run.state(process, steps[position - 1]) : new Map();
    const state = event ? run.state(process, event) : new Map();
    // List changed values first, because they are the most relevant.
    const isChanged = (name) => event && before.get(name) !== state.get(name);
    const names = [...new Set([...before.keys(), ...state.keys()])].sort((a, b) => isChanged(b) - isChanged(a));
    const rows = names.map((name) => {
      const was = before.get(name), is = state.get(name), changed = isChanged(name);
      return `<tr${changed ? ' class="changed"' : ''}><th>${escapeText(name)}</th><td>${is === undefined ? '<i>nothing</i>' : escapeText(is)}${
        changed ? ` <del>${was === undefined ? 'nothing' : escapeText(was)}</del>` : ''}</td></tr>`;
    });
    const sent = event ? run.sentDuring(event).filter((m) => run.column.from[m - 1] === process) : [];
    const earlier = steps[position - 1], later = steps[position + 1];
    this.show(`<h3>${escapeText(run.processes[process])} <small>${event ? `after event ${count(event)} at ${moment(run.timeOf(event))}` : 'before its first event'}</small></h3>
      <p class="steps">${earlier ? `<button data-step="${process},${earlier}">← previous event</button>` : ''} ${
      later ? `<button data-step="${process},${later}">next event →</button>` : ''}</p>
      ${event ? `<p>${escapeText(this.cause(event))} ${this.origin(event)}</p>` : ''}
      ${log(state)}<table class="state">${rows.join('')}</table>${rows.length ? '<p class="quiet">Struck through: the previous value.</p>' : ''}
      ${this.list('Sent messages', sent)}`);
  }

  show(html) {
    const panel = element('look');
    if (panel) panel.innerHTML = html;
  }

  // Moves the message view so that a time range is visible.
  reveal(from, until) {
    const axis = this.axis;
    if (from >= axis.from && until <= axis.until) return;
    const span = Math.max(until - from, Math.min(axis.span, 50e6));
    axis.set(from - span * 0.1, from + span * 1.1);
  }
}

// Renders a log such as `1–4 of term 1, 5–9 of term 3` as boxes colored by term, marking committed and applied
// entries.
function log(state) {
  const words = state.get('log');
  if (!words || !/of term/.test(words)) return '';
  const runs = [...words.matchAll(/(\d+)(?:–(\d+))? of term (\d+)/g)].map(([, first, last, term]) => [Number(first), Number(last || first), term]);
  const commit = Number(state.get('commit') || 0), applied = Number(state.get('applied') || 0);
  const boxes = [], end = runs.at(-1)[1], start = Math.max(runs[0][0], end - 23);
  if (start > 1) boxes.push(`<span class="elided">${count(start - 1)} before</span>`);
  for (const [first, last, term] of runs) {
    for (let i = Math.max(first, start); i <= last; i++) {
      const kind = i <= applied ? 'applied' : i <= commit ? 'committed' : 'loose';
      boxes.push(`<button class="entry ${kind} term-${term % 8}" data-entry="${i}" title="entry ${i} of term ${term}, ${
        { applied: 'committed and applied', committed: 'committed, not yet applied', loose: 'not known to be committed' }[kind]}">${i}<small>t${term}</small></button>`);
    }
  }
  return `<div class="log" role="group" aria-label="the log">${boxes.join('')}</div>`;
}

function describeOperation(run, row) {
  const { client, call, length, outcome } = run.column, answer = run.text('answer', row);
  const kind = ['ok', 'failed', 'outcome unknown', 'no response'][outcome[row]];
  return `${run.processes[client[row]]} invokes ${run.text('asked', row)} at ${moment(call[row])}: ${kind}${answer ? `, ${answer}` : ''}${
    length[row] ? `, after ${duration(length[row] - 1)}` : ''}`;
}
