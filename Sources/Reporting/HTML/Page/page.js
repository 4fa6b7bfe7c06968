// The entry point of the HTML report: creates the views, keeps them in sync, and handles input.

async function open() {
  const began = performance.now();
  const run = new Run(await unpack());
  const inspector = new Inspector(run);
  const redraw = (draw) => {
    let isScheduled = false;
    return () => {
      if (isScheduled) return;
      isScheduled = true;
      requestAnimationFrame(() => {
        isScheduled = false;
        draw();
      });
    };
  };
  const whole = new Axis(run.end, 0, run.end, redraw(() => timeline.draw()));
  const near = new Axis(run.end, run.focus[0], run.focus[1], redraw(() => { if (spacetime) spacetime.draw(); timeline.draw(); }));
  inspector.axis = near;
  const timeline = new Timeline(run, whole, inspector, 'timeline');
  const spacetime = run.hasTrace ? new Spacetime(run, near, inspector, 'spacetime') : null;
  const topology = element('topology') && new Topology(run, inspector);
  const all = () => { timeline.draw(); spacetime?.draw(); topology?.draw(); };
  inspector.changed = redraw(all);
  all();
  drawOrder(run, inspector);
  listen(run, inspector, whole, near, spacetime);
  let width = innerWidth;
  addEventListener('resize', redraw(() => {
    if (innerWidth === width) return;
    width = innerWidth;
    all();
    drawOrder(run, inspector);
  }));
  const subject = run.processes.indexOf(run.subject);
  if (subject >= 0 && run.moment >= 0) inspector.choose(subject, run.moment);
  document.body.dataset.ready = String(Math.round(performance.now() - began));
}

function listen(run, inspector, whole, near, spacetime) {
  const axes = { timeline: whole, spacetime: near };
  const faults = run.faults.flatMap(({ strikes }) => strikes).sort((a, b) => a.from - b.from);
  const commands = {
    in: (axis) => axis.zoom(0.5), out: (axis) => axis.zoom(2), left: (axis) => axis.pan(-0.25), right: (axis) => axis.pan(0.25),
    all: (axis) => axis.set(0, run.end), focus: (axis) => axis.set(...run.focus),
    fault: (axis) => {
      const middle = (axis.from + axis.until) / 2, next = faults.find(({ from }) => from > middle + axis.span / 1000) || faults[0];
      if (next) axis.set(next.from - axis.span / 2, next.from + axis.span / 2);
    },
  };
  for (const button of document.querySelectorAll('[data-do]')) {
    button.addEventListener('click', () => commands[button.dataset.do](axes[button.dataset.of]));
  }
  for (const [id, axis] of Object.entries(axes)) {
    const host = element(id);
    if (!host) continue;
    host.addEventListener('keydown', (event) => {
      if (event.ctrlKey || event.metaKey || event.altKey) return;
      const { key } = event;
      if (axis.key(key)) { /* moved */ } else if (key === 'f') commands.focus(axis);
      else if (key === ']') commands.fault(axis);
      else if (key === 'n' || key === 'p') stepMessage(inspector, spacetime, key === 'n' ? 1 : -1);
      else if (key === 'ArrowDown' || key === 'ArrowUp') stepProcess(run, inspector, near, key === 'ArrowDown' ? 1 : -1);
      else if (key === 'Escape') { inspector.clear(); inspector.changed(); } else return;
      event.preventDefault();
    });
  }
  const panel = element('look');
  if (panel) panel.addEventListener('click', ({ target }) => {
    const { step, follow, entry } = (target.closest('button') || { dataset: {} }).dataset;
    if (step) {
      const [process, event] = step.split(',').map(Number);
      inspector.step(process, event);
      inspector.reveal(run.timeOf(event), run.timeOf(event));
    } else if (follow) {
      inspector.follow(Number(follow));
      inspector.reveal(run.sent[follow - 1], run.endsAt(Number(follow)));
    } else if (entry) inspector.followEntry(Number(entry));
  });
  document.addEventListener('click', ({ target }) => {
    const { goto, process } = (target.closest('[data-goto]') || { dataset: {} }).dataset;
    if (!goto) return;
    if (process) inspector.process = run.processes.indexOf(process);
    near.set(Number(goto) - near.span / 2, Number(goto) + near.span / 2);
    if (inspector.process !== null) inspector.choose(inspector.process, Number(goto));
    (element('spacetime') || element('timeline')).scrollIntoView({ block: 'center' });
  });
  if (!spacetime) return;
  element('show-clients').addEventListener('change', ({ target }) => { spacetime.clients = target.checked; spacetime.draw(); });
  element('rows').addEventListener('input', ({ target }) => { spacetime.filter = target.value; spacetime.draw(); });
  element('operation').addEventListener('change', ({ target }) => {
    if (target.value !== '') inspector.followOperation(Number(target.value));
  });
}

// Selects the next or previous message in the window.
function stepMessage(inspector, spacetime, direction) {
  if (!spacetime || !spacetime.shown.length) return;
  const index = spacetime.shown.indexOf(inspector.message);
  const next = index < 0 ? (direction > 0 ? 0 : spacetime.shown.length - 1) : Math.max(0, Math.min(spacetime.shown.length - 1, index + direction));
  inspector.follow(spacetime.shown[next]);
}

// Selects the next or previous process at the same time.
function stepProcess(run, inspector, near, direction) {
  const next = inspector.process === null ? 0 : Math.max(0, Math.min(run.processes.length - 1, inspector.process + direction));
  inspector.choose(next, inspector.time === null ? (near.from + near.until) / 2 : inspector.time);
}

open().catch((error) => {
  const banner = element('broken');
  banner.hidden = false;
  banner.textContent = `The charts cannot be rendered: ${error.message}. The text and tables are complete. The charts need a browser from 2023 or later.`;
  throw error;
});
