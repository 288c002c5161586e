'use strict';

/*
 * The web console: a server overview and a key browser. The view state is kept in the URL fragment, so that links
 * and the back button work. Stored data is always inserted as text, never as HTML.
 */

const PAGE = 100;
const SEARCHED = 50_000;
const CHANGES = 200;
const SHOWN_BYTES = 64 * 1024;
const SHOWN_HEX = 4 * 1024;
const $ = id => document.getElementById(id);

// ---------- Building the page ----------

/** Creates an element. Non-string attributes, such as functions, become properties. */
function node(name, attributes = {}, ...children) {
  const made = name === 'svg' || name === 'path'
    ? document.createElementNS('http://www.w3.org/2000/svg', name)
    : document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (typeof value === 'string') {
      made.setAttribute(key, value);
    } else {
      made[key] = value;
    }
  }
  made.append(...children.filter(child => child !== null));
  return made;
}

/** Patches a DOM subtree in place to match a new one, preserving focus and selection. */
function renew(old, fresh) {
  if (old.isEqualNode(fresh)) {
    return;
  }
  if (old.nodeName !== fresh.nodeName || old.nodeType === Node.TEXT_NODE) {
    old.replaceWith(fresh);
    return;
  }
  for (const {name} of [...old.attributes]) {
    if (!fresh.hasAttribute(name)) {
      old.removeAttribute(name);
    }
  }
  for (const {name, value} of fresh.attributes) {
    old.setAttribute(name, value);
  }
  renewChildren(old, [...fresh.childNodes]);
}

function renewChildren(parent, children) {
  children.forEach((child, i) => i < parent.childNodes.length
    ? renew(parent.childNodes[i], child)
    : parent.append(child));
  while (parent.childNodes.length > children.length) {
    parent.lastChild.remove();
  }
}

const number = (value, digits = 0) => value.toLocaleString('en', {maximumFractionDigits: digits});
const rate = value => number(value, value < 10 ? 1 : 0);
const time = value => new Date(value).toLocaleString('sv');

function millis(value) {
  return value >= 1000 ? number(value / 1000, 1) + ' s' : number(value, value < 1 ? 2 : value < 10 ? 1 : 0) + ' ms';
}

function size(bytes) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let unit = 0;
  for (; bytes >= 1024 && unit < units.length - 1; unit++) {
    bytes /= 1024;
  }
  return number(bytes, unit && bytes < 10 ? 1 : 0) + ' ' + units[unit];
}

function span(seconds) {
  for (const [unit, length] of [['day', 86400], ['hour', 3600], ['minute', 60]]) {
    if (seconds >= length) {
      const count = Math.floor(seconds / length);
      return count + ' ' + unit + (count === 1 ? '' : 's');
    }
  }
  return Math.ceil(seconds) + ' s';
}

function sentence(text) {
  return text.charAt(0).toUpperCase() + text.slice(1) + (/[.!?]$/.test(text) ? '' : '.');
}

/** Marks the current navigation item. */
function mark(element, isCurrent) {
  if (isCurrent) {
    element.setAttribute('aria-current', 'page');
  } else {
    element.removeAttribute('aria-current');
  }
}

function complain(text) {
  $('problem').hidden = !text;
  if ($('problem').textContent !== text) {
    $('problem').textContent = text;
  }
}

// ---------- Server requests ----------

/** Sends a request. An error response is thrown as an Error with a status. */
async function call(method, path, headers = {}, body = undefined, signal = undefined) {
  const token = sessionStorage.getItem('token');
  const answer = await fetch(path, {
    method,
    body,
    signal,
    headers: token ? {...headers, Authorization: 'Bearer ' + token} : headers,
    // Keep the browser from prompting for a password or sending a cached one.
    credentials: 'omit',
    cache: 'no-store'
  });
  if (answer.ok) {
    return answer;
  }
  const refusal = await answer.json().catch(() => ({}));
  const error = new Error(sentence(refusal.message || 'the server returned status ' + answer.status));
  error.status = answer.status;
  if (answer.status === 401) {
    askForToken(token ? 'The server does not know this token.' : '');
  }
  throw error;
}

const json = async path => (await call('GET', path)).json();

/** Shows an error. A request that got no response has no status. */
function explain(error) {
  if (error.status !== 401) {
    complain(error.status || !(error instanceof TypeError) ? error.message : 'The server is not responding.');
  }
}

function askForToken(why) {
  $('login').hidden = false;
  $('overview').hidden = $('keys').hidden = $('forget').hidden = true;
  complain(why);
  $('token').focus();
}

// ---------- Keys and addresses ----------

// Keys are handled in base64, since they may be binary.

function encode(bytes) {
  let characters = '';
  bytes.forEach(byte => characters += String.fromCharCode(byte));
  return btoa(characters).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

const decode = key => Uint8Array.from(atob(key.replaceAll('-', '+').replaceAll('_', '/')), c => c.charCodeAt(0));
const keyOf = item => item.key64 ?? encode(new TextEncoder().encode(item.key));

/** Decodes text, or returns null for binary data. A prefix may end in a partial character. */
function text(bytes, isBeginning = false) {
  try {
    const found = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true}).decode(bytes, {stream: isBeginning});
    return /[\0-\x08\x0b\x0c\x0e-\x1f]/.test(found) ? null : found;
  } catch {
    return null;
  }
}

const hex = bytes => Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join(' ');

/** Formats a key for display. */
function title(key, longest = Infinity) {
  const bytes = decode(key);
  const found = text(bytes);
  const shown = bytes.length === 0 ? '(empty)' : found === null ? 'hex ' + hex(bytes)
    : found.trim() ? found : JSON.stringify(found);
  return shown.length > longest ? shown.slice(0, longest) + '…' : shown;
}

/** The URL of a key. Keys that path normalization would alter go into the query. */
function address(namespace, key, more = {}) {
  const parts = text(decode(key))?.split('/');
  const isPath = parts && !parts.some(part => ['', '.', '..'].includes(part));
  const parameters = new URLSearchParams({namespace, ...more, ...isPath ? {} : {key64: key}});
  return 'kv/' + (isPath ? parts.map(encodeURIComponent).join('/') : '') + '?' + parameters;
}

/** A link to the current key view with some parameters replaced. Selecting a key closes the change feed. */
function link(changes) {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries({...place(), ...'key' in changes && {follow: null}, ...changes})) {
    if (['prefix', 'within'].includes(name) ? value : value !== null && name !== 'view') {
      parameters.set(name, value);
    }
  }
  return '#/keys?' + parameters;
}

function place() {
  const [view, query] = location.hash.slice(1).split('?');
  const parameters = new URLSearchParams(query);
  const get = name => parameters.get(name);
  return {
    view: view === '/keys' ? 'keys' : 'overview',
    namespace: get('namespace') ?? rights.namespaces[0],
    prefix: get('prefix') ?? '',
    within: get('within') ?? '',
    from: get('from'),
    key: get('key'),
    new: get('new'),
    follow: get('follow')
  };
}

// ---------- The overview ----------

/** The user's permission level and namespaces. */
let rights = {right: 'read', namespaces: ['default']};

/** How far the server's clock is ahead of the browser's, in milliseconds. */
let ahead = 0;

let watching = 0;

/** Polls the server status while the page is visible. */
async function watch() {
  const mine = ++watching;
  while (mine === watching && !document.hidden && $('login').hidden) {
    try {
      const overview = place().view === 'overview';
      const [status, live] = await Promise.all([json('api/v1/status'), overview ? json('api/v1/live') : null]);
      if (mine !== watching) {
        return;
      }
      showState(status);
      if (live) {
        showOverview(status, live);
        complain(status.problems.map(sentence).join(' '));
      }
      $('overview').classList.remove('stale');
    } catch (error) {
      if (mine !== watching || error.status === 401) {
        return;
      }
      if (error.status === 403) {
        // A token for one namespace cannot read the server status.
        $('state').hidden = $('to-overview').hidden = true;
        if (place().view === 'overview') {
          location.replace('#/keys');
        }
        return;
      }
      $('state').className = 'bad';
      $('state').textContent = error.status ? 'Unhealthy' : 'No response';
      $('overview').classList.add('stale');
      if (place().view === 'overview') {
        explain(error);
      }
    }
    await new Promise(resolve => setTimeout(resolve, place().view === 'overview' ? 1000 : 5000));
  }
}

function showState(status) {
  const state = (status.ready ? 'Ready' : 'Not ready') + ', up ' + span(status.uptime_seconds);
  $('state').className = status.ready ? 'good' : 'bad';
  if ($('state').textContent !== state) {
    $('state').textContent = state;
  }
}

function tile(name, figure, note, more = null) {
  return node('div', more ? {class: 'wide'} : {}, node('span', {class: 'note'}, name), node('strong', {}, figure),
    more, node('small', {}, note));
}

function showOverview(status, live) {
  const {disk, merges} = status;
  const all = live.requests.reduce((sum, command) => sum + command.per_second, 0);
  const highest = Math.max(0, ...live.requests_per_second);
  renewChildren($('tiles'), [
    tile('Requests', rate(all) + ' per second', (highest
      ? 'Up to ' + rate(highest) + ' per second' : 'None') + ' in the last two minutes', chart(live.requests_per_second)),
    tile('Keys', number(status.keys), (status.cluster ? 'On this node; some' : 'Some') + ' are internal'),
    tile('Disk', size(disk.used_bytes), size(disk.live_bytes) + ' live'
      + (disk.free_bytes === undefined ? '' : ', ' + size(disk.free_bytes) + ' free')),
    tile('Merges', merges.running ? 'Running' : 'Idle', merges.writes_wait
      ? 'Writes are throttled until merges catch up'
      : merges.count
        ? number(merges.count) + ' since startup, ' + size(merges.freed_bytes) + ' freed'
        : 'None since startup')
  ]);
  showNodes(status.cluster ?? [], status.spare_nodes);
  rows('commands', live.requests.map(command => [
    [command.protocol + ' ' + command.command],
    [rate(command.per_second), 'figure'],
    [millis(command.median_ms), 'figure'],
    [millis(command.p99_ms), 'figure'],
    [command.failed_per_second ? rate(command.failed_per_second) : '–',
      command.failed_per_second ? 'figure bad' : 'figure']
  ]));
  // Do not move a link that the user is about to click.
  if (!$('hot').matches(':focus-within') && !(matchMedia('(hover: hover)').matches && $('hot').matches(':hover'))) {
    rows('hot', live.hot_keys.map(hot => [
      [node('a', {class: 'key', href: link({namespace: hot.namespace, prefix: null, within: null, from: null, key: keyOf(hot)})},
        (hot.namespace === 'default' ? '' : hot.namespace + ': ') + title(keyOf(hot), 100))],
      [rate(hot.per_second), 'figure']
    ]));
  }
  $('slow-section').hidden = !live.slow_requests;
  rows('slow', (live.slow_requests ?? []).slice(-10).reverse().map(slow => [
    [time(slow.time).slice(11)],
    [slow.protocol + ' ' + slow.command + ' ' + slow.what],
    [millis(slow.ms), 'figure']
  ]));
}

/** Fills a table; a cell is [content, class, heading on narrow screens]. */
function rows(id, found) {
  renewChildren($(id), found.map(cells => node('tr', {}, ...cells.map(([content, style, label]) =>
    node('td', {...style && {class: style}, ...label && {'data-label': label}}, content)))));
  const none = $('no-' + id);
  if (none) {
    none.hidden = found.length > 0;
  }
}

function chart(figures) {
  const highest = Math.max(1, ...figures);
  const points = figures.map((figure, i) => `L${120 - figures.length + i} ${(30 - 29 * figure / highest).toFixed(1)}`);
  const line = points.length ? `M${120 - figures.length} 31${points.join('')}L119 31` : '';
  return node('svg', {viewBox: '0 0 119 30', preserveAspectRatio: 'none', 'aria-hidden': 'true'},
    node('path', {d: line}));
}

function showNodes(members, spare) {
  $('cluster').hidden = members.length === 0;
  $('spare').textContent = spare < 0
    ? 'Requests wait until more nodes are back.'
    : spare === 0
      ? 'Requests wait if one more node is lost.'
      : `Requests are served even if ${spare} more ${spare === 1 ? 'node is' : 'nodes are'} lost.`;
  rows('nodes', members.map(member => [
    [member.http && !/^(0\.0\.0\.0|::|\[::\]):/.test(member.http)
      ? node('a', {href: location.protocol + '//' + member.http + '/'}, member.node)
      : member.node, '', 'Node'],
    member.answers
      ? [member.problem || (member.leads ? 'leader' : member.votes ? 'follower' : 'learner'), member.problem ? 'bad' : '', 'State']
      : ['unreachable', 'bad', 'State'],
    [!member.answers ? '–'
      : member.behind ? `${number(member.behind)} in the log, ${millis(member.behind_ms)}`
        : 'none', '', 'Lag'],
    [size(member.used_bytes), '', 'Used'],
    [size(member.free_bytes), member.short_of_space ? 'bad' : '', 'Free'],
    [{equal: 'equal', different: 'differs from its peers'}[member.data] ?? 'not compared yet',
      member.data === 'different' ? 'bad' : '', 'Data']
  ]));
}

// ---------- Lists of keys ----------

/** Maps each visited page's cursor to that of the previous page. */
const before = new Map();

let listed = '';

/** Scans keys for a substring until the page is full or the scan limit is reached. Returns null if superseded. */
async function search(namespace, prefix, within, from, isWanted) {
  const sought = within.toLowerCase();
  const found = {keys: [], cursor: from, searched: 0};
  do {
    const parameters = new URLSearchParams({namespace, prefix, limit: 1000, ...found.cursor && {cursor: found.cursor}});
    const page = await json('api/v1/keys?' + parameters);
    if (!isWanted()) {
      return null;
    }
    found.keys.push(...page.keys.filter(item => title(keyOf(item)).toLowerCase().includes(sought)));
    found.searched += page.keys.length;
    found.cursor = page.cursor;
    $('list').replaceChildren(node('p', {class: 'note', role: 'status'}, `Searched ${number(found.searched)} keys …`));
  } while (found.cursor && found.keys.length < PAGE && found.searched < SEARCHED);
  return found;
}

async function showList(force = false) {
  const {namespace, prefix, within, from} = place();
  const asked = JSON.stringify([namespace, prefix, within, from]);
  if (asked !== listed || force) {
    listed = asked;
    const parameters = new URLSearchParams({namespace, prefix, limit: PAGE, ...from && {cursor: from}});
    const page = within
      ? await search(namespace, prefix, within, from, () => asked === listed)
      : await json('api/v1/keys?' + parameters);
    if (asked !== listed || !page) {
      return;
    }
    if (page.cursor) {
      before.set(page.cursor, from);
    }
    const go = (start, name) => node('a', {class: 'button', href: link({from: start, key: null, new: null})}, name);
    $('list').replaceChildren(
      node('ul', {}, ...page.keys.map(item => node('li', {}, node('a', {class: 'key', 'data-key': keyOf(item)},
        title(keyOf(item), 200))))),
      page.keys.length || within ? ''
        : node('p', {class: 'note'}, prefix ? 'No keys have this prefix.' : 'There are no keys here.'),
      within ? node('p', {class: 'note', role: 'status'}, (page.keys.length ? '' : 'None found. ')
        + 'Searched ' + number(page.searched) + (page.searched === 1 ? ' key' : ' keys') + (page.cursor ? '; there are more.' : '.')) : '',
      from || page.cursor ? node('p', {class: 'buttons'},
        from ? before.has(from) ? go(before.get(from), 'Previous page') : go(null, 'First page') : null,
        page.cursor ? go(page.cursor, within ? 'Continue search' : 'Next page') : null) : '');
  }
  for (const item of $('list').querySelectorAll('[data-key]')) {
    item.href = link({key: item.dataset.key, new: null});
    mark(item, item.dataset.key === place().key);
  }
}

// ---------- One key ----------

/** Reads as much of a response as is displayed. */
async function beginning(answer) {
  const reader = answer.body.getReader();
  const bytes = new Uint8Array(SHOWN_BYTES);
  let length = 0;
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    if (length + part.value.length > SHOWN_BYTES) {
      bytes.set(part.value.subarray(0, SHOWN_BYTES - length), length);
      reader.cancel();
      return {bytes, isWhole: false};
    }
    bytes.set(part.value, length);
    length += part.value.length;
  }
  return {bytes: bytes.subarray(0, length), isWhole: true};
}

/** Reads the start of a value and its metadata. */
async function read(namespace, key) {
  const path = address(namespace, key);
  // Browsers cannot decompress a range, so request a compressed value whole and read only its start.
  const answer = await call('GET', path, {Range: 'bytes=0-' + (SHOWN_BYTES - 1)})
    .catch(error => error.status ? Promise.reject(error) : call('GET', path));
  const encoding = answer.headers.get('Content-Encoding');
  const {bytes, isWhole} = await beginning(answer);
  const type = answer.headers.get('Content-Type');
  const expires = answer.headers.get('Stave-Expires');
  return {
    namespace,
    key,
    bytes,
    length: isWhole
      ? Number(answer.headers.get('Content-Range')?.split('/')[1] ?? bytes.length)
      : Math.max(bytes.length + 1, Number(answer.headers.get('Content-Length'))),
    tag: answer.headers.get('ETag'),
    type: type === 'application/octet-stream' ? '' : type,
    encoding,
    isHash: type === 'application/vnd.stave.hash+json',
    expires: expires && Date.parse(expires)
  };
}

let detailed = 0;

/** The key whose value was shown last. */
let opened = null;

async function showKey(message = '') {
  const mine = ++detailed;
  const {namespace, key, new: begun, follow} = place();
  const before = opened;
  opened = key;
  following?.abort();
  $('keys').classList.toggle('open', key !== null || begun !== null || follow !== null);
  if (follow !== null) {
    showChanges();
    return;
  }
  if (key === null) {
    $('detail').replaceChildren(...begun === null
      ? [node('p', {class: 'note', role: 'status'}, message || 'Choose a key to see its value.')]
      : [back(), editor({namespace, key: null, bytes: new Uint8Array(), length: 0, type: '', expires: null})]);
    ($('detail').querySelector('input') ?? (before === null ? null : itemOf(before)))?.focus();
    return;
  }
  let parts;
  try {
    const value = await read(namespace, key);
    parts = [...facts(value), message ? node('p', {role: 'status'}, message) : null, actions(value), ...content(value)];
  } catch (error) {
    if (error.status !== 404) {
      throw error;
    }
    parts = [node('p', {}, 'This key no longer exists.')];
  }
  if (mine === detailed) {
    $('detail').replaceChildren(back(), heading(key), ...parts.filter(part => part !== null));
    // Move focus to the opened key, so that its buttons are next in the tab order.
    if (key !== before || !document.activeElement?.offsetParent) {
      $('detail').querySelector('h2').focus({preventScroll: key !== before && !isPhone()});
    }
  }
}

const isPhone = () => $('list').offsetParent === null;
const itemOf = key => $('list').querySelector(`[data-key="${key}"]`);
const back = () => node('p', {class: 'back'}, node('a', {href: link({key: null, new: null})}, '‹ All keys'));
const heading = key => node('h2', {class: 'key', tabIndex: -1}, title(key));

function facts({length, tag, type, encoding, isHash, expires}) {
  return [node('p', {class: 'note'}, [
    isHash ? 'hash' : number(length) + (length === 1 ? ' byte' : ' bytes'),
    isHash ? null : type,
    encoding && 'encoded with ' + encoding,
    'version ' + tag.replaceAll('"', ''),
    expires ? 'expires ' + time(expires) : 'does not expire'
  ].filter(fact => fact).join(' · '))];
}

function actions(value) {
  const path = address(value.namespace, value.key);
  const name = title(value.key).split('/').pop();
  const buttons = [node('a', {class: 'button', href: path, download: name, onclick: event => {
    if (sessionStorage.getItem('token')) {
      // A link would not send the token along.
      event.preventDefault();
      download(path, name).catch(explain);
    }
  }}, 'Download')];
  if (rights.right !== 'read') {
    if (!value.isHash) { // saving text would replace the hash
      buttons.unshift(node('button', {type: 'button', onclick: () => {
        $('detail').replaceChildren(back(), heading(value.key), editor(value));
        $('detail').querySelector('textarea, input').focus();
      }}, 'Edit'));
    }
    buttons.push(node('button', {type: 'button', class: 'danger', onclick: event => remove(value, event.target)},
      'Delete'));
  }
  return node('div', {class: 'buttons'}, ...buttons);
}

async function download(path, name) {
  const url = URL.createObjectURL(await (await call('GET', path)).blob());
  node('a', {href: url, download: name}).click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}

/** Shows a value as text, JSON with indents, or bytes. */
function content({bytes, length}) {
  const shown = text(bytes, bytes.length < length);
  const part = shown === null ? bytes.slice(0, SHOWN_HEX) : bytes;
  return [
    length === 0 ? node('p', {class: 'note'}, 'The value is empty.')
      : node('pre', {tabIndex: 0}, shown === null ? dump(part) : length > bytes.length ? shown : indent(shown)),
    part.length < length
      ? node('p', {class: 'note'}, `These are the first ${size(part.length)} of ${size(length)}. Download the rest.`)
      : null
  ];
}

function dump(bytes) {
  const width = innerWidth < 720 ? 8 : 16;
  const lines = [];
  for (let i = 0; i < bytes.length; i += width) {
    const part = bytes.slice(i, i + width);
    lines.push(i.toString(16).padStart(4, '0') + '  ' + hex(part).padEnd(3 * width)
      + ' ' + Array.from(part, byte => byte > 32 && byte < 127 ? String.fromCharCode(byte) : '.').join(''));
  }
  return lines.join('\n');
}

/** Indents JSON without reserializing it, since JavaScript would round large numbers. */
function indent(shown) {
  try {
    if (typeof JSON.parse(shown) !== 'object') {
      return shown;
    }
  } catch {
    return shown;
  }
  let out = '';
  let depth = 0;
  let last = '';
  for (const token of shown.match(/"(?:[^"\\]+|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g)) {
    const opens = last === '{' || last === '[';
    const closes = token === '}' || token === ']';
    depth += closes ? -1 : 0;
    if (depth > 50) {
      return shown;
    }
    out += closes ? opens ? '' : '\n' + '  '.repeat(depth) : opens || last === ',' ? '\n' + '  '.repeat(depth) : '';
    out += token === ':' ? ': ' : token;
    depth += token === '{' || token === '[' ? 1 : 0;
    last = token;
  }
  return out;
}

// ---------- Change feed ----------

/** Aborts the change stream when the view changes. */
let following = null;

/** Parses server-sent events. Each has a cursor line and a JSON line. */
async function* events(body) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const parts = (rest + part.value).split('\n\n');
    rest = parts.pop();
    yield* parts.map(event => JSON.parse(event.slice(event.indexOf('data: ') + 6)));
  }
}

/** Shows live puts and deletes, newest first. EventSource is not used because it cannot send a token. */
async function showChanges() {
  const {namespace, prefix} = place();
  const mine = following = new AbortController();
  const state = node('p', {class: 'note', role: 'status'});
  const list = node('ol', {class: 'changes'});
  const name = node('h2', {tabIndex: -1}, prefix ? 'Changes of keys that begin with ' + prefix : 'Changes of all keys');
  $('detail').replaceChildren(back(), name, state, list);
  if (!$('find').contains(document.activeElement) || document.activeElement === $('follow')) {
    name.focus({preventScroll: true});
  }
  let cursor = null;
  while (!mine.signal.aborted) {
    try {
      const answer = await call('GET', 'api/v1/changes?' + new URLSearchParams({namespace, prefix}),
        {Accept: 'text/event-stream', ...cursor && {'Last-Event-ID': cursor}}, undefined, mine.signal);
      state.textContent = 'New puts and deletes appear here.';
      for await (const event of events(answer.body)) {
        cursor = event.cursor;
        list.prepend(...event.changes.reverse().map(change => node('li', {},
          node('span', {class: 'note'}, time(Date.now() + ahead).slice(11) + (change.deleted ? ' deleted ' : ' put ')),
          node('a', {class: 'key', href: link({key: keyOf(change), new: null})}, title(keyOf(change), 200)))));
        [...list.children].slice(CHANGES).forEach(old => old.remove());
      }
    } catch (error) {
      if (mine.signal.aborted || error.status === 401) {
        return;
      }
      if (error.status && error.status !== 503) {
        state.textContent = error.message;
        return;
      }
      state.textContent = 'The server is not responding. Retrying …';
    }
    await new Promise(resolve => setTimeout(resolve, 1000));
  }
}

// ---------- Comparing two texts ----------

/** A line diff as [mark, line] pairs: ' ' unchanged, '-' removed, '+' added. */
function difference(before, after) {
  const [old, fresh] = [before.split('\n'), after.split('\n')];
  let start = 0;
  while (start < old.length && start < fresh.length && old[start] === fresh[start]) {
    start++;
  }
  let end = 0;
  while (end < Math.min(old.length, fresh.length) - start && old.at(-1 - end) === fresh.at(-1 - end)) {
    end++;
  }
  const gone = old.slice(start, old.length - end);
  const come = fresh.slice(start, fresh.length - end);
  // Longest-common-subsequence table, skipped for very large inputs.
  const common = gone.length * come.length > 4e6 ? null
    : Array.from({length: gone.length + 1}, () => new Uint32Array(come.length + 1));
  for (let i = gone.length - 1; common && i >= 0; i--) {
    for (let j = come.length - 1; j >= 0; j--) {
      common[i][j] = gone[i] === come[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
    }
  }
  const lines = old.slice(0, start).map(line => [' ', line]);
  let [i, j] = [0, 0];
  while (i < gone.length || j < come.length) {
    if (common && i < gone.length && j < come.length && gone[i] === come[j]) {
      lines.push([' ', gone[i++]]);
      j++;
    } else if (i < gone.length && (j === come.length || !common || common[i + 1][j] >= common[i][j + 1])) {
      lines.push(['-', gone[i++]]);
    } else {
      lines.push(['+', come[j++]]);
    }
  }
  return [...lines, ...old.slice(old.length - end).map(line => [' ', line])];
}

/** Renders a diff with two lines of context. */
function comparison(before, after) {
  if (before === after) {
    return node('p', {class: 'note'}, 'Nothing has changed.');
  }
  // JSON is compared as it is shown, unless only its spaces differ.
  const [old, fresh] = indent(before) === indent(after) ? [before, after] : [indent(before), indent(after)];
  const lines = difference(old, fresh);
  const isNear = i => lines.slice(Math.max(0, i - 2), i + 3).some(([kind]) => kind !== ' ');
  const shown = [];
  lines.forEach(([kind, line], i) => {
    if (isNear(i)) {
      shown.push(node(kind === '-' ? 'del' : kind === '+' ? 'ins' : 'span', {}, kind + ' ' + line + '\n'));
    } else if (i === 0 || isNear(i - 1)) {
      shown.push(node('span', {class: 'note'}, '…\n'));
    }
  });
  return node('pre', {tabIndex: 0, 'aria-label': 'Changes'}, ...shown);
}

// ---------- Changing a key ----------

// Every write is conditional on the displayed version, so that unseen changes are never overwritten.

function editor(value) {
  const isNew = value.key === null;
  const old = text(value.bytes);
  // A textarea normalizes line endings.
  const crlf = old !== null && /\r\n/.test(old) && !/(^|[^\r])\n|\r(?!\n)/.test(old);
  const isText = old !== null && value.length === value.bytes.length && (crlf || !old.includes('\r'));
  const name = node('input', {autocomplete: 'off', autocapitalize: 'off', spellcheck: false, required: true});
  const area = node('textarea', {spellcheck: false}, isText ? old : '');
  const file = node('input', {type: 'file'});
  const expiry = expiryOf(value.expires);
  const button = node('button', {class: 'main'}, 'Save');
  const trouble = node('p', {class: 'bad', role: 'alert'});
  const compared = node('div', {role: 'status'});
  const compare = isNew || !isText ? null : node('button', {type: 'button', onclick: () =>
    compared.replaceChildren(comparison(old.replaceAll('\r\n', '\n'), area.value))}, 'Compare');

  const body = async () => {
    if (file.files.length) {
      return {bytes: file.files[0], type: file.files[0].type};
    }
    if (isText) {
      const entered = crlf ? area.value.replaceAll('\n', '\r\n') : area.value;
      return {bytes: new TextEncoder().encode(entered), type: value.type};
    }
    const answer = await call('GET', address(value.namespace, value.key), {'If-Match': value.tag});
    return {bytes: await answer.blob(), type: value.type};
  };

  const submit = async event => {
    event.preventDefault();
    button.disabled = true;
    trouble.textContent = '';
    const key = isNew ? encode(new TextEncoder().encode(name.value)) : value.key;
    try {
      const {bytes, type} = await body();
      const headers = {...isNew ? {'If-None-Match': '*'} : {'If-Match': value.tag}, ...type && {'Content-Type': type}};
      // An untyped Blob keeps the browser from adding a Content-Type.
      await call('PUT', address(value.namespace, key, expiry.parameter()), headers, new Blob([bytes]));
      if (isNew) {
        history.replaceState(null, '', link({key, new: null}));
      }
      await Promise.all([showList(isNew), showKey('Saved.')]);
    } catch (error) {
      button.disabled = false;
      trouble.replaceChildren(...changed(error, isNew, value));
    }
  };

  return node('form', {onsubmit: submit},
    isNew ? node('label', {}, 'Key in the namespace ' + value.namespace, name) : null,
    isText ? node('label', {}, 'Value', area) : node('p', {class: 'note'},
      'This value cannot be edited as text. It stays as it is unless you choose a file.'),
    node('label', {}, isText ? 'Or a file' : 'File', file),
    ...expiry.fields,
    trouble,
    node('div', {class: 'buttons'}, button, compare, isNew
      ? node('a', {class: 'button', href: link({new: null})}, 'Cancel')
      : node('button', {type: 'button', onclick: () => showKey().catch(explain)}, 'Cancel')),
    compared);
}

/** The message for a rejected write. */
function changed(error, isNew, value) {
  if (error.status !== 412) {
    return [error.status ? error.message : 'The server is not responding. The value may or may not have been saved.'];
  }
  return isNew
    ? ['This key already exists. Nothing was saved.']
    : ['Another client has changed or deleted this key. Nothing was saved. Keep a copy of your text, then ',
      node('a', {href: link({}), onclick: event => {
        event.preventDefault();
        showKey().catch(explain);
      }}, 'view the current value'), '.'];
}

/** Fields to choose when a key expires. */
function expiryOf(expires) {
  const at = node('input', {type: 'datetime-local', step: '1', 'aria-label': 'Time of expiry', hidden: true});
  const choices = [['never', ''], ['in 5 minutes', '5m'], ['in an hour', '1h'], ['in a day', '1d'],
    ['in 30 days', '30d'], ['at another time', 'at']];
  if (expires) {
    choices.unshift(['at ' + time(expires) + ', unchanged', 'keep']);
  }
  const choice = node('select', {onchange: () => {
    at.hidden = choice.value !== 'at';
    at.required = !at.hidden;
  }}, ...choices.map(([name, value]) => node('option', {value}, name)));
  return {
    fields: [node('label', {}, 'Expires', choice), at],
    parameter() {
      if (choice.value !== 'keep' && choice.value !== 'at') {
        return choice.value && {ttl: choice.value};
      }
      const left = (choice.value === 'keep' ? expires : new Date(at.value).getTime()) - Date.now() - ahead;
      if (!(left > 0)) {
        throw Object.assign(new Error('This time is in the past.'), {status: 400});
      }
      return {ttl: left < 1e9 ? Math.ceil(left) + 'ms' : String(Math.ceil(left / 1000))};
    }
  };
}

/** Deletes a key at the second click. */
async function remove(value, button) {
  if (!button.dataset.sure) {
    button.dataset.sure = 'yes';
    button.textContent = 'Delete permanently?';
    button.onblur = () => {
      delete button.dataset.sure;
      button.textContent = 'Delete';
    };
    return;
  }
  button.onblur = null;
  button.disabled = true;
  try {
    await call('DELETE', address(value.namespace, value.key), {'If-Match': value.tag});
    history.replaceState(null, '', link({key: null}));
    await Promise.all([showList(true), showKey('Deleted.')]);
  } catch (error) {
    if (error.status !== 404 && error.status !== 412) {
      explain(error);
    }
    await showKey(error.status === 412 ? 'Another client has changed this key. It was not deleted.' : '')
      .catch(explain);
  }
}

// ---------- Startup ----------

/** Renders the view for the current URL. */
async function show() {
  const {view, namespace, prefix, within} = place();
  const isKeys = view === 'keys';
  $('login').hidden = true;
  $('overview').hidden = isKeys;
  $('keys').hidden = !isKeys;
  $('forget').hidden = !sessionStorage.getItem('token');
  mark($('to-overview'), !isKeys);
  mark($('to-keys'), isKeys);
  complain('');
  watch();
  if (!isKeys) {
    following?.abort();
  } else {
    for (const [id, value] of [['namespace', namespace], ['prefix', prefix], ['within', within]]) {
      if (document.activeElement !== $(id)) {
        $(id).value = value;
      }
    }
    $('new').hidden = rights.right === 'read';
    $('new').href = link({key: null, new: ''});
    $('follow').href = link({key: null, new: null, follow: ''});
    await Promise.all([showList(), showKey()]).catch(error => {
      listed = '';
      $('list').replaceChildren();
      explain(error);
    });
  }
}

async function begin() {
  const isOverview = place().view === 'overview';
  if (isOverview) {
    show();
  }
  try {
    rights = await json('api/v1/namespaces');
    ahead = Date.parse(rights.time) - Date.now();
    if (!rights.namespaces.length) {
      rights.namespaces = ['default'];
    }
    $('namespaces').replaceChildren(...rights.namespaces.map(name => node('option', {value: name})));
  } catch (error) {
    explain(error);
    if (error.status === 401) {
      return;
    }
  }
  if (!isOverview || place().view === 'keys') {
    await show();
  }
}

$('login').onsubmit = event => {
  event.preventDefault();
  sessionStorage.setItem('token', $('token').value.trim());
  $('token').value = '';
  $('login').hidden = true;
  begin();
};

$('forget').onclick = () => {
  sessionStorage.removeItem('token');
  location.reload();
};

let typing = 0;

$('find').oninput = () => {
  clearTimeout(typing);
  typing = setTimeout(() => location.replace(link({
    namespace: $('namespace').value || 'default', prefix: $('prefix').value, within: $('within').value,
    from: null, key: null, new: null, follow: place().follow
  })), 250);
};

$('find').onsubmit = event => event.preventDefault();

/** Arrow keys move through the list. */
$('list').onkeydown = event => {
  const step = {ArrowDown: 1, ArrowUp: -1}[event.key];
  const items = [...$('list').querySelectorAll('a')];
  const next = items[items.indexOf(document.activeElement) + step];
  if (next) {
    event.preventDefault();
    next.focus();
  }
};

/** Escape returns to the list. */
$('detail').onkeydown = event => {
  if (event.key === 'Escape' && !event.target.closest('form')) {
    itemOf(opened)?.focus();
  }
};

document.onvisibilitychange = watch;
window.onhashchange = show;
begin();
