// Icons, as paths on a grid of 20 by 20. They are purely decorative.
import { h } from './dom.js';

/** @type {Record<string, string>} */
const PATHS = {
    overview: 'M3 3h6v8H3zM12 3h5v4h-5zM12 10h5v7h-5zM3 14h6v3H3z',
    services: 'M10 3l7 3.5-7 3.5-7-3.5zM3 10l7 3.5 7-3.5M3 13.5l7 3.5 7-3.5',
    tasks: 'M10 2.5l6.5 3.5v8l-6.5 3.5L3.5 14V6zM3.5 6l6.5 3.5L16.5 6M10 9.5v8',
    machines: 'M3 3.5h14v5H3zM3 11.5h14v5H3zM6 6h.1M6 14h.1',
    balancers: 'M8 2.5h4v4H8zM10 6.5V17M4 17v-6h12v6',
    queues: 'M2.5 5h15M2.5 15h15M6 8v4M10 8v4M14 8v4',
    volumes: 'M4 5c0-1.1 2.7-2 6-2s6 .9 6 2-2.7 2-6 2-6-.9-6-2v10c0 1.1 2.7 2 6 2s6-.9 6-2V5M4 10c0 1.1 2.7 2 6 2s6-.9 6-2',
    certificates: 'M4 9h12v8H4zM7 9V6a3 3 0 016 0v3',
    inventory: 'M4 3h12v14H4zM4 10h12M8.5 6.5h3M8.5 13.5h3',
    events: 'M7 5h10M7 10h10M7 15h10M3.5 5h.1M3.5 10h.1M3.5 15h.1',
    metrics: 'M3 3v14h14M6 13l3.5-4.5 3 2.5L17 5',
    dashboards: 'M4.3 16a7.5 7.5 0 1111.4 0zM10 12l3-4',
    alarms: 'M4 14h12l-1.5-2.5V8a4.5 4.5 0 00-9 0v3.5zM8.5 17h3',
    cost: 'M3 3h6.5l7.5 7.5-6.5 6.5L3 9.5zM6.5 6.5h.1',
    backups: 'M2.5 4h15v3.5h-15zM4 7.5V16h12V7.5M8 11h4',
    lab: 'M7 3h6M8 3v5l-4.5 8a.7.7 0 00.6 1h11.8a.7.7 0 00.6-1L12 8V3M5.5 12.5h9',
    system: 'M10 3a7 7 0 100 14 7 7 0 000-14v14M10 7h4M10 10h5M10 13h4',
    light: 'M10 7a3 3 0 100 6 3 3 0 000-6M10 2v2M10 16v2M2 10h2M16 10h2M4.5 4.5l1 1M14.5 14.5l1 1M4.5 15.5l1-1M14.5 5.5l1-1',
    dark: 'M16.5 12A7 7 0 018 3.5a7 7 0 108.5 8.5',
};

/** @param {string} name */
export const icon = name =>
    h('svg.icon', { viewBox: '0 0 20 20', 'aria-hidden': 'true' }, h('path', { d: PATHS[name] }));
