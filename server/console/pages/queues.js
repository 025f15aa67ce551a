// Queues: how many messages wait, and where those go that cannot be processed. No message is read.
import { send, sqs } from '../api/client.js';
import { h } from '../ui/dom.js';
import { counted, duration, nameIn, number } from '../ui/format.js';
import { metricChart, metricOf, spanChoice } from '../ui/metric_chart.js';
import { age, badge, callout, card, empty, facts, heading, loaded, note, search, table, tile } from '../ui/parts.js';
import { alarmTable, watchAlarms } from './alarms.js';

const SHOWN = 50; // Each takes a call.
const PAUSE_MS = 5000;

/** @typedef {Awaited<ReturnType<typeof readQueue>>} Queue */

/** @param {string} QueueUrl */
async function readQueue(QueueUrl) {
    /** @type {{Attributes: Record<string, string>}} */
    const { Attributes: all } = await send(sqs('GetQueueAttributes', { QueueUrl, AttributeNames: ['All'] }));
    /** @type {{deadLetterTargetArn?: string, maxReceiveCount?: number}} */
    const redrive = JSON.parse(all.RedrivePolicy || '{}');

    return { name: nameIn(QueueUrl), url: QueueUrl, all, waiting: Number(all.ApproximateNumberOfMessages),
             inFlight: Number(all.ApproximateNumberOfMessagesNotVisible), delayed: Number(all.ApproximateNumberOfMessagesDelayed),
             deadLetters: redrive.deadLetterTargetArn?.split(':').at(-1), receives: Number(redrive.maxReceiveCount) };
}

/** @type {(error: {type?: string}) => Promise<never> | null} */
const nullIfMissing = error => error.type === 'QueueDoesNotExist' ? null : Promise.reject(error);

/** @type {(QueueName: string) => Promise<Queue | null>} */
const readNamed = QueueName => send(sqs('GetQueueUrl', { QueueName })).then(({ QueueUrl }) => readQueue(QueueUrl)).catch(nullIfMissing);

/** @param {string} name */
const queueLink = name => h('a', { href: `#/queues/${name}` }, name);

/** @param {Queue[]} queues */
const queueTable = queues => table('Queues', queues, queue => queue.name, {
    'Queue': ({ name, waiting }) => [h('a.name', { href: `#/queues/${name}` }, name),
        waiting > 0 && queues.some(other => other.deadLetters === name) && [' ', badge('bad', counted(waiting, 'dead letter'))]],
    'Dead letters go to.wide': ({ deadLetters }) => deadLetters && queueLink(deadLetters),
    'Waiting.number': queue => number(queue.waiting),
    'In flight.number': queue => number(queue.inFlight),
    'Delayed.wide.number': queue => number(queue.delayed),
});

/** @type {(page: Page) => View} */
export function queuesPage(page) {
    let prefix = '';
    const source = page.watch(async () => {
        /** @type {{QueueUrls?: string[], NextToken?: string}} */
        const { QueueUrls = [], NextToken } = await send(sqs('ListQueues', { QueueNamePrefix: prefix || undefined, MaxResults: SHOWN }));

        return { queues: await Promise.all(QueueUrls.map(readQueue)), isComplete: !NextToken };
    }, { pauseMs: () => PAUSE_MS });

    return () => [
        heading('Queues', { below: 'SQS queues, and the number of messages in each.' }),
        card('All queues', loaded(source, ({ queues, isComplete }) => [
            queues.length > 0 ? queueTable(queues)
                : prefix ? empty('No queues match.') : empty('There are no queues. ', h('code', 'aws sqs create-queue'), ' creates one.'),
            !isComplete && note(`These are the first ${SHOWN}. Type the start of a name to find the others.`),
        ]), search('Start of a name', text => {
            prefix = text;
            source.reload();
        })),
    ];
}

/** @param {Queue} queue */
const queueFacts = ({ url, all, deadLetters, receives }) => facts([
    ['Type', all.FifoQueue === 'true' ? 'FIFO' : 'Standard'], ['Visibility timeout', `${number(Number(all.VisibilityTimeout))} s`],
    ['Retention', duration(Number(all.MessageRetentionPeriod))],
    ['Dead letters go to', deadLetters && [queueLink(deadLetters), `, after ${counted(receives, 'receive')}`]],
    ['Created', age(Number(all.CreatedTimestamp))], ['URL', url],
]);

/** @type {(page: Page, name: string) => View} */
export function queuePage(page, name) {
    const pace = { pauseMs: () => PAUSE_MS };
    const source = page.watch(() => readNamed(name), pace), deadLettersIn = page.watchFor(readNamed, pace);
    const alarms = watchAlarms(page, {});
    /** @type {(statistic: string, metrics: Record<string, string>) => ReturnType<typeof metricChart>} */
    const chartOf = (statistic, metrics) => metricChart(page, () => Object.entries(metrics).map(([label, metric]) =>
        ({ label, statistic, isCount: statistic === 'Sum', metric: metricOf('AWS/SQS', metric, { QueueName: name }) })));
    const charts = {
        'Messages': chartOf('Maximum', { 'Waiting': 'ApproximateNumberOfMessagesVisible', 'In flight': 'ApproximateNumberOfMessagesNotVisible' }),
        'Age of the oldest, in seconds': chartOf('Maximum', { Age: 'ApproximateAgeOfOldestMessage' }),
        'Throughput': chartOf('Sum', { Sent: 'NumberOfMessagesSent', Deleted: 'NumberOfMessagesDeleted' }),
    };

    /** @param {Queue} queue */
    function body(queue) {
        const dead = queue.deadLetters ? deadLettersIn(queue.deadLetters).value : null;
        const own = alarms.value?.alarms.filter(alarm => alarm.Dimensions?.some(each => each.Name === 'QueueName' && each.Value === name)) ?? [];

        return [
            dead && dead.waiting > 0 && callout('bad', h('strong', counted(dead.waiting, 'dead letter')), ' in ', queueLink(dead.name)),
            h('div.tiles', tile('Waiting', number(queue.waiting), 'Ready to be received'),
                tile('In flight', number(queue.inFlight), 'Not yet deleted'), tile('Delayed', number(queue.delayed), 'Not yet visible')),
            own.length > 0 && card('Alarms', alarmTable(own)),
            h('div.section-head', note('Each point appears when its minute ends.'), spanChoice(Object.values(charts))),
            h('div.columns.even', Object.entries(charts).map(([title, chart]) => card(title, chart.view())), card('Settings', queueFacts(queue))),
        ];
    }

    return () => [heading(name, { above: h('a', { href: '#/queues' }, 'Queues') }),
                  loaded(source, queue => queue ? body(queue) : empty('There is no such queue.'))];
}
