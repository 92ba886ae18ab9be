// Checks the JournalNode's start page against a real `journalnode` on loopback.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { eventually } from './harness.mjs';

const NAME = 'start-page';
const VERSION_FILE = 'namespaceID=1\nclusterID=CID-5f0c2a9e-7b1d-4c3e-9a68-0d4b7e21c6f3\ncTime=0\nstorageType=JOURNAL_NODE\nlayoutVersion=-66\n';
// For each fault of a journal, the attributes of its bean and the state that the page must show.
const FAULTS = [
  [{ OutOfService: 1 }, 'out of service'],
  [{ StalledMillis: 61_000 }, 'disk stalled for 61 s'],
  [{ FreeSpaceBytes: 0 }, 'disk full'],
  [{ FailedSegments: 2 }, '2 failed segments'],
  [{ DamagedSegments: 1 }, '1 damaged segment'],
  [{ Standing: 'out-of-step' }, 'excluded by the writer'],
  [{ Standing: 'awaiting-writer' }, 'waiting for the writer'],
];

/** Starts a JournalNode with the journals ns1 and ns2 in `directory`. */
async function start(program, directory) {
  for (const journal of ['ns1', 'ns2']) {
    await mkdir(join(directory, 'edits', journal, 'current'), { recursive: true });
    await writeFile(join(directory, 'edits', journal, 'current', 'VERSION'), VERSION_FILE);
  }
  for (const file of ['core-site.xml', 'hdfs-site.xml']) await writeFile(join(directory, file), '<configuration/>');
  const settings = { 'edits.dir': join(directory, 'edits'), 'rpc-address': '127.0.0.1:0', 'http-address': '127.0.0.1:0' };
  const options = Object.entries(settings).flatMap(([key, value]) => ['-D', `dfs.journalnode.${key}=${value}`]);
  const child = spawn(program, ['--config', directory, ...options], { stdio: ['ignore', 'ignore', 'pipe'], env: { ...process.env, RUST_LOG: 'info' } });
  await once(child, 'spawn');
  const log = [];
  createInterface({ input: child.stderr }).on('line', (line) => log.push(line));
  return { child, log, exited: once(child, 'exit') };
}

async function checkPage({ check, open, inspect }, child, address) {
  const options = { ready: '#journals tr', expectedErrors: /^Failed to load resource: net::|\/favicon\.ico$/ };
  // A request for a journal loads it. Nothing requests ns2.
  await fetch(`${address}/getJournal?jid=ns1&segmentTxId=1`);
  const page = await open(NAME, `${address}/journalnode.html`, options);
  const text = (selector) => page.locator(selector).first().innerText();
  const state = () => text('#journals [data-label="State"]');
  const checkState = async (pattern, when) => check(NAME, await eventually(async () => pattern.test(await state())), `${when}, the state is "${await state()}"`);

  await checkState(/^in service$/, 'on a running node');
  check(NAME, /ns2[^]*not loaded/.test(await text('#journals')), 'a journal that is not loaded is missing');
  const [info] = (await (await fetch(`${address}/jmx?qry=Hadoop:service=JournalNode,name=JournalNodeInfo`)).json()).beans;
  const started = `${new Date(info.JNStartedTimeInMillis).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
  check(NAME, (await text('#started')) === started, `the start time is ${await text('#started')}, not ${started}`);
  // Without this element, a phone lays the page out for a desktop and shrinks it.
  check(NAME, (await page.locator('meta[name=viewport][content*="width=device-width"]').count()) === 1, 'the page does not set its viewport');
  await page.emulateMedia({ colorScheme: 'dark' });
  const colour = await page.evaluate(() => getComputedStyle(document.body).color);
  check(NAME, colour.match(/\d+/g).every((channel) => channel > 128), `in dark mode, the text has the colour ${colour}`);
  await inspect(page, NAME);

  child.kill('SIGSTOP');
  await checkState(/^unknown/, 'on a suspended node');
  check(NAME, /did not respond within 5 s/.test(await text('#state')), `on a suspended node, the page says "${await text('#state')}"`);
  child.kill('SIGCONT');
  await checkState(/^in service$/, 'after the node was resumed');

  const faulty = await open(NAME, page.url(), {
    ...options,
    prepare: (tab) => tab.route('**/jmx?qry=*Journal{-*,NodeInfo}', async (route) => {
      if (route.request().url().endsWith('NodeInfo')) return route.fulfill({ json: { beans: [{ ...info, HostAndPort: '0.0.0.0:8485' }] } });
      const [bean] = (await (await route.fetch()).json()).beans;
      check(NAME, bean.Standing === 'idle', `the page's request gets the standing ${bean.Standing}`);
      return route.fulfill({ json: { beans: FAULTS.map(([fault], i) => ({ ...bean, ...fault, modelerType: `Journal-<b>${i}` })) } });
    }),
  });
  const shown = await faulty.locator('#journals .trouble [data-label="State"]').allInnerTexts();
  check(NAME, shown.join() === FAULTS.map(([, word]) => word).join(), `the faults are shown as ${shown}`);
  const heading = await faulty.locator('h1').innerText();
  check(NAME, heading === `JournalNode ${hostname()}:8485`, `a node that listens on all addresses is headed ${heading}`);
  check(NAME, (await faulty.locator('#journals b').count()) === 0, 'a name has become markup');
  await inspect(faulty, `${NAME}-faults`);
  await faulty.unrouteAll({ behavior: 'ignoreErrors' });
  await faulty.close();

  child.kill('SIGKILL');
  await checkState(/^unknown/, 'on a dead node');
  check(NAME, !(await text('body')).includes('in service'), 'a dead node is shown as in service');
  check(NAME, (await page.title()).startsWith('No update'), `the title of a dead node is ${await page.title()}`);
  await inspect(page, `${NAME}-dead`);
}

export async function checkStartPage(harness, program) {
  const directory = await mkdtemp(join(tmpdir(), 'start-page-'));
  let node;
  try {
    node = await start(program, directory);
    const address = () => node.log.join('\n').match(/listening on (http:\/\/127\.0\.0\.1:\d+)/)?.[1];
    if (!(await eventually(address))) throw new Error(`the JournalNode did not start:\n${node.log.join('\n')}`);
    await checkPage(harness, node.child, address());
  } finally {
    node?.child.kill('SIGKILL');
    await node?.exited;
    await rm(directory, { recursive: true });
  }
}
