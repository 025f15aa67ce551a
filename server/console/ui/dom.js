// Views are functions that return trees made by h(). After each change the tree is compared with
// the document, so that focus, selection and scroll position are preserved.
//
// Text only ever becomes a text node or an attribute's value. Nothing here parses markup.

const SVG = 'http://www.w3.org/2000/svg';

/** @type {WeakMap<Node, VNode>} What each element was drawn from. */
const drawn = new WeakMap();

/** @type {(children: Child[]) => (VNode | string)[]} */
const flatten = children => children.flatMap(child => {
    if (Array.isArray(child))
        return flatten(child);
    if (child === null || child === undefined || typeof child === 'boolean')
        return '';
    return typeof child === 'number' ? String(child) : child;
});

/**
 * Besides HTML's attributes there are `key`, which identifies an element among its siblings;
 * `onclick` and the like; `style`, an object; and `after`, which is called with the element when it
 * has been drawn. The children of an element with `foreign` are left alone.
 * @param {string} selector A tag and classes: "p.note.bad".
 * @param {...(Child | Record<string, unknown>)} rest Attributes may come before the children.
 * @returns {VNode}
 */
export function h(selector, ...rest) {
    const [tag, ...classes] = selector.split('.');
    const first = rest[0];
    const given = first && typeof first === 'object' && !Array.isArray(first) && !('tag' in first)
        ? /** @type {object} */ (rest.shift()) : {};

    return { tag, attributes: { class: classes.join(' ') || null, ...given },
             children: flatten(/** @type {Child[]} */ (rest)) };
}

/** @type {(element: HTMLElement, name: string, value: any) => void} */
function setAttribute(element, name, value) {
    if (name.startsWith('on'))
        Reflect.set(element, name, value ?? null);
    else if (name === 'style') // The content security policy forbids the attribute.
        Object.entries(value ?? {}).forEach(([property, to]) => element.style.setProperty(property, to));
    else if (name === 'key' || name === 'after' || name === 'foreign')
        return;
    else if (value === null || value === undefined || value === false)
        element.removeAttribute(name);
    else
        element.setAttribute(name, value === true ? '' : value);
}

/** @type {(element: HTMLElement, vnode: VNode) => void} */
function update(element, vnode) {
    const before = drawn.get(element)?.attributes ?? {}, { attributes } = vnode;

    for (const name of Object.keys({ ...before, ...attributes }))
        if (before[name] !== attributes[name])
            setAttribute(element, name, attributes[name]);
    drawn.set(element, vnode);
    if (!attributes.foreign)
        draw(element, vnode.children);
    attributes.after?.(element);
}

/** @type {(node: Node, child: VNode | string) => boolean} */
const fits = (node, child) =>
    typeof child === 'string' ? node instanceof Text : drawn.get(node)?.tag === child.tag;

/** @type {(parent: Element, child: VNode | string) => Node} */
function create(parent, child) {
    if (typeof child === 'string')
        return new Text(child);
    return child.tag === 'svg' || parent.namespaceURI === SVG
        ? document.createElementNS(SVG, child.tag) : document.createElement(child.tag);
}

/**
 * Update an element's children to match `content`. Those without a key are matched in order.
 * @param {Element} parent
 * @param {Child} content
 */
export function draw(parent, content) {
    const children = flatten([content]), old = [...parent.childNodes];
    const keyOf = (/** @type {Node} */ node) => drawn.get(node)?.attributes.key;
    const keyed = new Map(old.map(node => [keyOf(node), node]));
    const unkeyed = old.filter(node => keyOf(node) === undefined).values();
    const nodes = children.map(child => {
        const key = typeof child === 'string' ? undefined : child.attributes.key;
        const known = key === undefined ? unkeyed.next().value : keyed.get(key);

        keyed.delete(key);
        return known && fits(known, child) ? known : create(parent, child);
    });
    const kept = new Set(nodes);

    old.filter(node => !kept.has(node)).forEach(node => node.remove());
    let next = parent.firstChild;
    nodes.forEach((node, i) => {
        const child = children[i];

        if (node === next)
            next = node.nextSibling;
        else
            parent.insertBefore(node, next);
        if (typeof child !== 'string')
            update(/** @type {HTMLElement} */ (node), child);
        else if (node.nodeValue !== child)
            node.nodeValue = child;
    });
}

/** @type {View} */
let mounted = () => null;
/** @type {Promise<void> | null} */
let drawing = null;

/** Redraw the mounted view. Simultaneous calls share one redraw. */
export function redraw() {
    return drawing ??= Promise.resolve().then(() => {
        drawing = null;
        draw(/** @type {Element} */ (document.getElementById('app')), mounted());
    });
}

/** @param {View} view The view of the whole page from now on. */
export function mount(view) {
    mounted = view;
    redraw();
}
