import { expect, it } from 'vitest';
import { validateLoopbackHeaders } from './loopback.ts';

it.each([
  { host: '127.0.0.1:8080' },
  { host: 'localhost:8080' },
  { host: '[::1]:8080' },
  { host: 'LOCALHOST' },
  { host: '127.0.0.1:8080', origin: 'http://127.0.0.1:8080' },
])('a loopback server accepts %j', (headers) => {
  expect(validateLoopbackHeaders(headers)).toBeUndefined();
});

it.each([
  [{ host: 'elsewhere.example:8080' }, 'elsewhere.example:8080'],
  [{ host: '127.0.0.1.elsewhere.example' }, '127.0.0.1.elsewhere.example'],
  [{ host: '127.0.0.1:8080', origin: 'https://elsewhere.example' }, 'https://elsewhere.example'],
  [{ host: '127.0.0.1:8080', origin: 'http://127.0.0.1:3000' }, 'http://127.0.0.1:3000'],
  [{ host: '127.0.0.1:8080', origin: 'null' }, 'null'],
  [{}, 'localhost'],
])('a loopback server rejects %j and gives the reason', (headers, expectedText) => {
  expect(validateLoopbackHeaders(headers)).toContain(expectedText);
});
