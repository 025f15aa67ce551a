// What people do in the console. tests/e2e/test_console.py prepares a cluster for each test.
//
// Each line of input names a test and what it is given, in JSON. The line that answers it is null,
// or says what went wrong. The arguments are Chromium's.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { assertAccessible, button, confirm, launch, open, signIn } from './browser.mjs';

/** @typedef {import('playwright-core').Page} Page */
/** @typedef {(page: Page, given: any) => Promise<void>} Test */

const DARK_AND_NARROW = /** @type {const} */ ({ colorScheme: 'dark', viewport: { width: 360, height: 740 } });

/** @type {(page: Page, name: string) => Promise<void>} */
const goTo = (page, name) => page.getByRole('navigation').getByRole('link', { name, exact: true }).click();

/** @type {(page: Page, text: string | RegExp, within?: string) => Promise<void>} */
const see = (page, text, within = 'main') => page.locator(within).getByText(text).first().waitFor();

/** @type {(page: Page, name: string) => import('playwright-core').Locator} */
const zone = (page, name) => page.getByRole('region', { name });

/**
 * The buttons that change something, once the managers have judged all that the page has asked about.
 * @type {(page: Page, url: string, shown: string) => Promise<string[]>}
 */
async function buttonsAt(page, url, shown) {
    await page.goto('about:blank'); // The key has to outlast this.
    await Promise.all([page.waitForResponse(response => response.request().headers()['x-amz-target'] === 'Cais.CheckAccess'),
                       page.goto(url)]);
    await see(page, shown);
    await page.waitForResponse('**/cais/status');
    return page.locator('.heading button, .zone-foot button').allTextContents();
}

/** @type {Record<string, Test>} */
const tests = {
    async roll_back(page, { console: url }) {
        await page.goto(url);
        await page.getByRole('link', { name: 'shop is failing' }).click();
        await see(page, /Tasks are failing/);
        await see(page, /not-there/, '.callout');
        await see(page, '2 of shop:1, 0 of shop:2', '.heading');
        await button(page, 'Roll back').click();
        await page.getByRole('dialog', { name: 'Roll shop back to shop:1?' }).waitFor();
        await assertAccessible(page);
        await confirm(page, 'Roll back');
        await see(page, 'Steady', '.heading');
        await see(page, '2 of 2 tasks running · shop:1');
        await see(page, 'Rolled back');
    },

    async degraded(page, { console: url, address }) {
        await page.goto(url);
        await page.getByRole('link', { name: /search is degraded.*of requests fail/ }).waitFor();
        await page.getByRole('link', { name: 'Alarm search/5xx See the runbook' }).click();
        await see(page, 'Threshold', '.legend');
        await see(page, '2 deployments', '.legend');
        await assertAccessible(page);
        await page.getByRole('group', { name: 'Services' }).getByRole('link', { name: 'search' }).click();
        await see(page, 'Degraded', '.heading');
        await see(page, address, '.heading');
        await see(page, '1 of 1 healthy');
        await see(page, 'In alarm');
        await assertAccessible(page);
        await page.getByRole('link', { name: 'See what changed' }).first().click();
        await see(page, 'taskDefinition: search:2', 'tr:has-text("UpdateService"):has-text("root")');
        assert.equal(await page.getByText('placementStrategy').count(), 0, 'a member that no call had');
        await see(page, 'BAD', '.differences');
        assert.deepEqual(await page.locator('.differences li > *').allTextContents(), ['main: environment[BAD]', '+ 1']);
        await assertAccessible(page);
        await goTo(page, 'Load balancers');
        await see(page, '1 of 1 healthy');
        await page.getByRole('link', { name: 'search', exact: true }).click();
        await see(page, 'Forward to search');
        await see(page, 'Degraded');
        await see(page, '5xx of targets', '.legend');
        await assertAccessible(page);
    },

    async crash_loop(page, { console: url }) {
        await page.goto(`${url}#/services/default/loop`);
        await see(page, /like this since/, '.events li:has(.bad)');
        await goTo(page, 'Events');
        await see(page, /\d+ tasks of loop failed since/);
        assert.equal(await page.locator('.events li', { hasText: /of loop (failed|is stopped)/ }).count(), 1);
    },

    async scale_and_deploy_by_keyboard(page, { console: url }) {
        await page.goto(`${url}#/services/default/web`);
        await button(page, 'Scale').press('Enter');
        await page.keyboard.press('Escape');
        await page.getByRole('dialog').waitFor({ state: 'detached' });
        await page.keyboard.press('Enter'); // The focus is back on the button.
        await page.getByLabel('Desired tasks').fill('6');
        await page.keyboard.press('Enter');
        await see(page, '6 of 6 tasks running');
        await button(page, 'Deploy').press('Enter');
        await page.getByRole('dialog').getByLabel('Task definition').selectOption('web:2');
        await confirm(page, 'Deploy');
        await see(page, '6 of 6 tasks running · web:2');
        await see(page, 'Steady', '.heading');
        await button(page, 'Roll back').press('Enter');
        await confirm(page, 'Roll back');
        await see(page, '6 of 6 tasks running · web:1');
    },

    async every_page(page, { console: url, markup, pages }) {
        await page.goto(url);
        for (const [path, shown] of pages) {
            await page.goto(`${url}#/${path}`);
            await see(page, shown);
            await assertAccessible(page);
            assert.equal(await page.locator('main img, main b').count(), 0, `markup has become elements in ${path}`);
        }
        await page.goto(`${url}#/metrics`);
        await page.getByLabel('Find a metric').fill('orders');
        await page.getByRole('button', { name: 'orders' }).click();
        await see(page, markup, '.note');
        await see(page, '42', '.legend');
        await page.locator('.plot canvas').last().hover(); // Half an hour ago there was no sample.
        await see(page, '–', '.legend');
        await assertAccessible(page);
        // The policy that the chart library needs lets no markup pass.
        assert.equal(await page.evaluate(`String(trustedTypes.defaultPolicy.createHTML(${JSON.stringify(markup)}))`), '');
    },

    async replicas(page, { console: url, service, primary }) {
        await page.goto(`${url}#/services/default/${service}`);
        await see(page, 'Survives the loss of a zone');
        const rows = page.getByRole('group', { name: 'Members' }).getByRole('row');

        await rows.filter({ hasText: 'Primary' }).getByText(primary, { exact: true }).waitFor();
        await rows.filter({ hasText: 'Standby' }).nth(1).getByText(/ (bytes|KiB|MiB)$/).waitFor();
        await assertAccessible(page);
    },

    async continue_and_stop(page, { console: url }) {
        await page.goto(`${url}#/services/default/staged`);
        await see(page, 'The deployment has paused', '.callout');
        await button(page, 'Continue').click();
        await confirm(page, 'Continue');
        await see(page, 'Steady', '.heading');
        await page.locator('.callout').waitFor({ state: 'detached' });
        await page.locator('main a[href^="#/tasks/default/"]').first().click();
        await page.getByRole('button', { name: /^Stop\b/ }).click();
        await confirm(page, 'Stop');
        await see(page, 'Stopped in the console');
    },

    async roll_back_too_late(page, { console: url }) {
        const colleague = await page.context().newPage();

        await page.goto(`${url}#/services/default/staged`);
        await see(page, 'The deployment has paused', '.callout');
        await button(page, 'Roll back').click();
        await see(page, 'The deployment of staged:1 ends', 'dialog');
        await colleague.goto(page.url());
        await button(colleague, 'Continue').click();
        await confirm(colleague, 'Continue');
        await see(colleague, 'Successful', 'tr:has-text("staged:1")');
        await confirm(page, 'Roll back');
    },

    async small_numbers(page, { console: url }) {
        await page.goto(`${url}#/metrics`);
        await page.getByLabel('Find a metric').fill('refunds');
        await page.getByRole('button', { name: 'refunds' }).click();
        await see(page, /^0\.000\d$/, '.plot');
        assert.deepEqual(await page.locator('.dygraph-axis-label-y').evaluateAll(labels =>
            labels.filter(label => label.clientHeight > 20).map(label => label.textContent)), [], 'labels of two lines');
    },

    async no_backup_yet(page, { console: url }) {
        await page.route(address => address.pathname === '/', route =>
            route.fulfill({ json: { backups: [], schedule: '12h', keep: 5 } }));
        await page.goto(`${url}#/backups`);
        await see(page, 'No scheduled backup has run yet');
    },

    async follow_logs(page, { console: url, go }) {
        await page.goto(`${url}#/services/default/talker/logs`);
        await see(page, 'said first', '.log');
        writeFileSync(go, '');
        await see(page, 'said later', '.log');
        assert.equal(await page.getByText('said first').count(), 1);
        writeFileSync(`${go}-on`, '');
        await see(page, 'said last', '.log');
        await page.reload(); // Both streams are now read at once.
        await see(page, 'said last', '.log');
        assert.match((await page.locator('.log p').allTextContents()).join(), /:\d\dsaid first.*:\d\dsaid later.*:\d\dsaid last/);
    },

    async download_cost(page, { console: url, columns }) {
        await page.goto(`${url}#/cost`);
        await button(page, 'Zone').click();
        await see(page, 'us-east-1b', 'table');
        await page.locator('.plot canvas').first().waitFor();
        const [download] = await Promise.all([page.waitForEvent('download'), button(page, 'Download CSV').click()]);
        const sheet = readFileSync(await download.path(), 'utf8');

        assert.equal(sheet.split('\r\n')[0], columns);
        assert.match(sheet, /\r\n([-\d]+T[:\d]+Z,){2}\d+,us-east-1b,.*,EUR\r\n/);
    },

    // The answers are those of a large, busy cluster, in which a search finds nothing.
    async long_search(page, { console: url }) {
        const PAGES = 40;
        let changes = 0, searches = 0;

        await page.route('**/cais/status', route => route.fulfill({ json: { serves: true, applied_index: changes++ } }));
        await page.route(address => address.pathname === '/', route => {
            const { before = PAGES } = route.request().postDataJSON();

            searches += Number(before === PAGES);
            return route.fulfill({ json: { tasks: [], next: before > 1 ? before - 1 : undefined } });
        });
        await page.goto(`${url}#/tasks`);
        await see(page, 'No tasks match');
        for (let beats = 0; beats < 2; beats++)
            await page.waitForResponse('**/cais/status');
        assert.equal(searches, 1);
    },

    // The first answers are those of a task that has no place yet.
    async late_worker(page, { console: url, task }) {
        let waits = true, changes = 0;

        await page.route('**/cais/status', route => route.fulfill({ json: { serves: true, applied_index: changes++ } }));
        await page.route(address => address.pathname === '/', async route => {
            if (!waits || !/DescribeTasks|ListTaskSummaries/.test(route.request().headers()['x-amz-target']))
                return route.continue();
            const json = await (await route.fetch()).json();

            Object.assign(json.tasks[0], { lastStatus: 'PROVISIONING', worker: undefined });
            return route.fulfill({ json });
        });
        await page.goto(`${url}#/tasks/default/${task}`);
        await see(page, 'Provisioning', '.heading');
        waits = false;
        await page.getByRole('link', { name: /^w\d$/ }).waitFor();
    },

    async drain_and_evacuate(page, { console: url }) {
        await page.goto(url);
        await button(page, 'Evacuate us-east-1c').click();
        await confirm(page, 'Evacuate');
        await zone(page, 'us-east-1c').getByText('0 tasks on 1 worker').waitFor();
        await button(page, 'Reopen us-east-1c').click();
        await confirm(page, 'Reopen');
        await zone(page, 'us-east-1a').getByRole('link', { name: 'w1' }).click();
        await button(page, 'Drain').click();
        await confirm(page, 'Drain');
        await see(page, 'Drained', '.heading');
        await button(page, 'Activate').click();
        await confirm(page, 'Activate');
        await see(page, 'Active', '.heading');
    },

    async fail_zone(page, { console: url, zone: name, manager }) {
        await page.goto(url);
        await goTo(page, 'Laboratory');
        await see(page, 'always answered', '.timeline');
        await button(page, `Cut the power of ${name}`).click();
        await confirm(page, 'Cut the power');
        await see(page, `fail-zone ${name}`, '.timeline');
        await page.locator('.lane', { hasText: name }).getByText('0 running').waitFor();
        await goTo(page, 'Overview');
        await see(page, `${name} is down`);
        await see(page, `Manager ${manager} is silent`);
        await assertAccessible(page);
        await goTo(page, 'Laboratory');
        await button(page, `Restore the power of ${name}`).click();
        await goTo(page, 'Overview');
        await zone(page, name).getByText('Up', { exact: true }).waitFor();
        await zone(page, name).getByText('Voter').or(zone(page, name).getByText('Leader')).waitFor();
    },

    async zone_without_power(page, { console: url, zone: name }) {
        await page.goto(`${url}#/lab`);
        await zone(page, name).getByText('No power').waitFor();
        assert.equal(await page.getByText('Powered', { exact: true }).count(), 2);
        assert.equal(await button(page, `Cut the power of ${name}`).count(), 0);
    },

    async inject_and_heal(page, { console: url }) {
        const card = page.locator('.card', { has: page.getByRole('heading', { name: 'Faults', exact: true }) });

        await page.goto(`${url}#/lab`);
        await card.getByLabel('Kind').selectOption('crash-loop');
        await see(page, 'crash-loop TARGET [every 1s]');
        await card.getByLabel('Kind').selectOption('pause');
        await card.getByLabel('Target and arguments').fill('nobody');
        await button(page, 'Inject').click();
        await see(page, 'no task of nobody runs');
        await card.getByLabel('Target and arguments').fill('one of web');
        await button(page, 'Inject').click();
        await page.locator('.lane.fault', { hasText: 'pause one of web' }).getByText('active').waitFor();
        await assertAccessible(page);
        await button(page, 'Heal pause one of web').click();
        await page.locator('.lane.fault', { hasText: 'pause one of web' }).getByText('ended').waitFor();
        await see(page, 'No faults are active');
    },

    async lose_all_managers(page, { console: url }) {
        await page.goto(`${url}#/lab`);
        await button(page, 'Delay').click();
        await button(page, 'Heal all').click();
        await see(page, 'All links between managers and workers are healthy');
        for (const name of ['m1', 'm2', 'm3'])
            await button(page, `Kill ${name}`).click();
        await page.locator('.lane', { hasText: 'Leader' }).getByText('none').waitFor();
        await page.getByRole('alert').getByText('No manager responds').waitFor();
        for (const name of ['m1', 'm2', 'm3'])
            await button(page, `Start ${name}`).click();
        await page.locator('.banner').waitFor({ state: 'detached' });
    },

    async limited_user(page, { console: url, key }) {
        await page.goto(url);
        await button(page, 'Use a key').click();
        await signIn(page, key);
        await see(page, 'ann', '.account');
        await goTo(page, 'Services');
        await page.getByRole('link', { name: 'shop', exact: true }).click();
        await button(page, 'Scale').waitFor();
        await button(page, 'Deploy').waitFor();
        await see(page, 'Steady', '.heading');
        assert.deepEqual(await buttonsAt(page, `${url}#/services/default/web`, 'Successful'), []);
        await goTo(page, 'Cost');
        await see(page, 'Your key may not read this');
    },

    async sign_in(page, { console: url, key, readOnly }) {
        await page.goto(url);
        await signIn(page, { id: key.id, secret: 'wrong' });
        await see(page, 'The secret does not match this key');
        await assertAccessible(page);
        await signIn(page, { id: `export AWS_ACCESS_KEY_ID=${key.id} `, secret: ` ${key.secret}` });
        await see(page, 'bob', '.account');
        await button(page, 'Evacuate a').waitFor();
        await see(page, /\d+ s ago/, '.tiles'); // The newest backup.
        assert.equal(await page.getByRole('link', { name: 'Laboratory' }).count(), 0);
        await goTo(page, 'Backups');
        await page.getByRole('group', { name: 'Backups' }).getByText('m1').first().waitFor();
        await assertAccessible(page);
        await button(page, 'Sign out').click();
        await signIn(page, readOnly);
        await see(page, 'board', '.account');
        assert.deepEqual(await buttonsAt(page, url, 'Zones'), []);
    },

    async plain_http(page, { console: url }) {
        await page.goto(new URL(url).origin);
        await page.getByRole('link', { name: url.replace('http:', 'https:') }).waitFor();
        assert.equal(await page.locator('input').count(), 0);
        await assertAccessible(page);
    },

    async dashboard(page, { console: url, markup }) {
        await page.goto(url);
        await goTo(page, 'Dashboards');
        await page.getByRole('group', { name: 'Dashboards' }).getByRole('link', { name: 'shop' }).click();
        for (const text of [markup, /most\s*42/, /twice\s*84/, 'Sum of none > 1', 'no alarm gone', 'does not draw log', 'are invalid'])
            await see(page, text);
        assert.equal(await page.locator('main img').count(), 0);
        await assertAccessible(page);
    },

    async other_origin(page, { elsewhere, panel }) {
        await page.goto(elsewhere);
        const answered = page.waitForResponse(`${panel}/order`);
        await page.evaluate(url => fetch(url, { method: 'POST', mode: 'no-cors', body: '{"verb":"kill","args":["w1"]}' })
            .then(() => {}, () => {}), `${panel}/order`);
        assert.equal((await answered).status(), 403);
    },
};

const browser = await launch(process.argv.slice(2));

for await (const line of createInterface({ input: process.stdin })) {
    const { test, ...given } = JSON.parse(line);
    const { page, finish } = await open(browser, { ignoreHTTPSErrors: true, ...given.darkAndNarrow && DARK_AND_NARROW });

    try {
        await tests[test](page, given);
        await finish();
        console.log(null);
    } catch (error) {
        await page.screenshot({ path: given.screenshot, fullPage: true }).catch(() => {});
        await page.context().close();
        console.log(JSON.stringify(/** @type {Error} */ (error).stack));
    }
}
await browser.close();
