// The light or dark theme, which follows the system unless the user chooses one.
import { redraw } from './dom.js';

const SETTING = 'cais.theme';
const THEMES = ['system', 'light', 'dark'];

export const theme = () => THEMES.find(name => name === localStorage.getItem(SETTING)) ?? THEMES[0];

export function applyTheme() {
    document.documentElement.dataset.theme = theme();
}

export function nextTheme() {
    localStorage.setItem(SETTING, THEMES[(THEMES.indexOf(theme()) + 1) % THEMES.length]);
    applyTheme();
    redraw();
}
