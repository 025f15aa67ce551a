// Lists of the resources that have no pages of their own.
import { cloudMap, ec2, fis, logs, send } from '../api/client.js';
import { h } from '../ui/dom.js';
import { counted, number, sentenceCase } from '../ui/format.js';
import { age, badge, card, empty, heading, loaded, note, table } from '../ui/parts.js';

const SHOWN = 200;
const PAUSE_MS = 5000;

/** @type {Record<string, Tone>} */
const EXPERIMENT_TONES = { running: 'warn', completed: 'good', failed: 'bad' };

/**
 * Read pages until there are more rows than are shown.
 * @type {(call: Call, list: string) => Promise<any[]>}
 */
async function readRows(call, list) {
    const rows = [];
    let NextToken, nextToken;

    do {
        /** @type {Record<string, any>} */
        const answer = await send({ ...call, request: { ...call.request, NextToken, nextToken } });

        rows.push(...answer[list] ?? []);
        ({ NextToken, nextToken } = answer);
    } while ((NextToken || nextToken) && rows.length <= SHOWN);
    return rows;
}

async function readNames() {
    const namespaces = await readRows(cloudMap('ListNamespaces'), 'Namespaces');

    return (await Promise.all(namespaces.map(async ({ Id, Name }) =>
        (await readRows(cloudMap('ListServices', { Filters: [{ Name: 'NAMESPACE_ID', Values: [Id] }] }), 'Services'))
            .map(service => ({ ...service, Name: `${service.Name}.${Name}` }))))).flat();
}

/** @param {IpPermission} rule */
function ruleLine({ IpProtocol, FromPort = -1, ToPort, IpRanges = [], Ipv6Ranges = [], Groups = [] }) {
    const ports = FromPort < 0 ? '' : FromPort === ToPort ? ` ${FromPort}` : ` ${FromPort}–${ToPort}`;
    const sources = [...IpRanges.map(each => each.CidrIp), ...Ipv6Ranges.map(each => each.CidrIpv6), ...Groups.map(each => each.GroupId)];

    return h('p.reason', `${IpProtocol === '-1' ? 'Everything' : IpProtocol + ports} from ${sources.join(', ')}`);
}

/** @type {(name: string, detail: Child) => Child} */
const named = (name, detail) => [h('span.name', name), h('p.reason', detail)];

/** @type {Record<string, {read: () => Promise<any[]>, columns: Record<string, (row: any) => Child>}>} */
const LISTS = {
    'Names': { read: readNames, columns: {
        'Name': row => named(row.Name, row.Description),
        'DNS records': row => row.DnsConfig?.DnsRecords.map((/** @type {{Type: string}} */ each) => each.Type).join(', ') ?? 'None',
    } },
    'Subnets': { read: () => readRows(ec2('DescribeSubnets'), 'SubnetSet'), columns: {
        'Subnet': row => named(row.CidrBlock, row.SubnetId), 'Zone': row => row.AvailabilityZone, 'VPC.wide': row => row.VpcId,
        'Free addresses.wide.number': row => number(row.AvailableIpAddressCount),
    } },
    'Security groups': { read: () => readRows(ec2('DescribeSecurityGroups'), 'SecurityGroupInfo'), columns: {
        'Group': row => named(row.GroupName, row.GroupId),
        'Inbound': row => row.IpPermissions?.length ? row.IpPermissions.map(ruleLine) : h('p.reason', 'Nothing'), 'VPC.wide': row => row.VpcId,
    } },
    'Log groups': { read: () => readRows(logs('DescribeLogGroups'), 'logGroups'), columns: {
        'Group': row => h('span.name', row.logGroupName),
        'Retention': row => row.retentionInDays ? counted(row.retentionInDays, 'day') : 'Not set',
        'Created.wide.number': row => age(row.creationTime / 1000),
    } },
    'Experiments': { read: () => readRows(fis('ListExperiments'), 'experiments'), columns: {
        'Experiment': row => named(row.id, row.state.reason),
        'State': ({ state: { status } }) => badge(EXPERIMENT_TONES[status] ?? 'idle', sentenceCase(status)),
        'Created.wide.number': row => age(row.creationTime),
    } },
};

/** @type {(page: Page) => View} */
export function inventoryPage(page) {
    const cards = Object.entries(LISTS).map(([title, { read, columns }]) => {
        const source = page.watch(read, { pauseMs: () => PAUSE_MS });

        return () => card(title, loaded(source, rows => rows.length === 0 ? empty('There are none.')
            : [table(title, rows.slice(0, SHOWN), () => undefined, columns), rows.length > SHOWN && note(`These are the first ${SHOWN}.`)]));
    });

    return () => [heading('Inventory', { below: 'Names in Cloud Map, networks, log groups and fault experiments.' }), cards.map(view => view())];
}
