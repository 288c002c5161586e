'use strict';

/* Renders the HTTP API reference. All of its content comes from openapi.json. */

const METHODS = ['get', 'put', 'post', 'delete'];
const $ = id => document.getElementById(id);
let description;

function node(name, attributes = {}, ...children) {
  const made = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    made.setAttribute(key, value);
  }
  made.append(...children.flat());
  return made;
}

/** Renders text, with `backticks` as code. */
function prose(text = '') {
  return text.split('`').map((part, i) => i % 2 ? node('code', {}, part) : part);
}

/** Resolves a $ref, if there is one. */
function follow(part) {
  return part.$ref
    ? part.$ref.slice(2).split('/').reduce((found, step) => found[step], description)
    : part;
}

function type(schema) {
  const {type: name, format, items, enum: values} = follow(schema);
  if (values && values.length < 5) {
    return values.join(', ');
  }
  return name === 'array' ? `list of ${type(items)}s` : [name, format].flat().filter(Boolean).join(', ');
}

/** Renders the fields of a schema recursively. */
function fields(schema) {
  const {properties, items, oneOf} = follow(schema);
  if (items || oneOf) {
    return fields(items || oneOf[0]);
  }
  return properties ? [node('ul', {class: 'fields'}, Object.entries(properties).map(([name, field]) =>
    node('li', {}, node('code', {}, name), ' ', node('small', {}, type(field)), ' ',
      prose(follow(field).description), fields(field))))] : [];
}

function json(content) {
  const body = content && content['application/json'];
  return body ? fields(body.schema) : [];
}

function table(heads, rows) {
  return node('table', {},
    node('thead', {}, node('tr', {}, heads.map(head => node('th', {}, head)))),
    node('tbody', {}, rows.map(row => node('tr', {}, row.map(cell => node('td', {}, cell))))));
}

function parameter({name, in: place, description: text, schema, example}) {
  const {enum: values, default: usual} = schema;
  const more = [text, values && `One of \`${values.join('`, `')}\`.`, usual && `Default: \`${usual}\`.`,
    example && `For example \`${example}\`.`];
  return [[node('code', {}, name)], place, prose(more.filter(Boolean).join(' '))];
}

function response([status, answer]) {
  const {description: text, headers = {}, content} = follow(answer);
  const names = Object.keys(headers);
  return [status === 'default' ? node('a', {href: '#errors'}, 'other') : status,
    [...prose(text), ...(names.length ? [node('p', {class: 'note'}, `Headers: ${names.join(', ')}`)] : []),
      ...(status < '300' ? json(content) : [])]];
}

function operation(path, method, {operationId, summary, description: text, parameters = [], requestBody, responses,
  'x-example': example}, head) {
  return node('details', {id: operationId},
    node('summary', {}, node('b', {class: 'method'}, method.toUpperCase()), ' ', node('code', {}, path), ' ',
      node('span', {}, summary)),
    node('p', {}, prose(text), head ? [' ', node('code', {}, 'HEAD'), ' returns only the headers.'] : []),
    example ? node('pre', {}, example.replaceAll('http://localhost:7379', location.origin)) : '',
    parameters.length ? [node('h3', {}, 'Parameters and headers'),
      table(['Name', 'In', 'Meaning'], parameters.map(follow).map(parameter))] : '',
    requestBody
      ? [node('h3', {}, 'Body'), node('p', {}, prose(requestBody.description)), json(requestBody.content)] : '',
    node('h3', {}, 'Responses'),
    table(['Status', 'Meaning'], Object.entries(responses).map(response)));
}

function show() {
  const {info, tags, paths, components, 'x-errors': errors} = description;
  $('api').append(
    node('section', {}, node('h2', {}, 'HTTP API'), node('p', {}, prose(info.description)),
      Object.values(components.securitySchemes).map(scheme =>
        node('p', {}, prose(scheme.description))),
      node('p', {}, node('a', {href: 'api/v1/openapi.json'}, 'openapi.json'), ' is the machine-readable version.')),
    ...tags.map(tag => node('section', {}, node('h2', {}, tag.name),
      Object.entries(paths).flatMap(([path, item]) => METHODS
        .filter(method => item[method] && item[method].tags.includes(tag.name))
        .map(method => operation(path, method, item[method], method === 'get' && item.head))))),
    node('section', {id: 'errors'}, node('h2', {}, 'Errors'),
      node('p', {}, 'Every error has a JSON body:'), fields(components.schemas.Error),
      table(['Status', 'Code', 'What to do'], Object.entries(errors).flatMap(([status, codes]) =>
        Object.entries(codes).map(([code, advice]) => [status, [node('code', {}, code)], prose(advice)])))));
  open();
}

/** Expands the operation named in the URL fragment. */
function open() {
  const named = location.hash && $(location.hash.slice(1));
  if (named) {
    named.open = true;
    named.scrollIntoView();
  }
}

addEventListener('hashchange', open);
addEventListener('toggle', ({target}) => {
  if (target.open && target.id) {
    history.replaceState(null, '', `#${target.id}`);
  }
}, true);

fetch('api/v1/openapi.json').then(answer => answer.json()).then(found => {
  description = found;
  show();
}).catch(failure => {
  $('problem').textContent = `The description cannot be shown: ${failure.message}`;
  $('problem').hidden = false;
});
