// The types of views (dom.js).

interface VNode { tag: string; attributes: Record<string, any>; children: (VNode | string)[] }
type Child = VNode | string | number | boolean | null | undefined | Child[];
type View = () => Child;
type Tone = 'good' | 'busy' | 'warn' | 'bad' | 'idle';

type Page = import('../live/page.js').Page;
type Source<T> = import('../live/page.js').Source<T>;

/** The part of the chart library that the console uses. */
declare class Dygraph {
    static PLUGINS: unknown[];
    static Plugins: { Legend: unknown };
    constructor(element: Element, rows: unknown[][], options: object);
    updateOptions(options: object): void;
    toDomXCoord(x: number): number;
    toDomYCoord(y: number): number;
    resize(): void;
    destroy(): void;
}
declare module '*/dygraph.js' {}

declare var trustedTypes: { createPolicy(name: string, rules: { createHTML(text: string): string | null }): void } | undefined;
