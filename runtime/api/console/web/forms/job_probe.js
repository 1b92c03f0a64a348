// SPDX-License-Identifier: Apache-2.0
// Shows the result of a request that contacts a job's server.
import { ApiError } from '../data/api.js';
import { h } from '../ui/dom.js';
import { errorNotice, muted, notice, prose, stack } from '../ui/widgets.js';

/** @type {Record<string, Tone>} */
const TONES = { error: 'bad', warning: 'warn', info: 'idle' };

/** Leaves out positions and hints that refer to a file, which the user has not written. @param {unknown} error */
export function jobError(error) {
  if (!(error instanceof ApiError) || !['config.invalid', 'definition.exists'].includes(error.code)) return errorNotice(error);
  return h('div', { class: 'stack', role: 'alert' }, error.message.split('\n').map((line) =>
    notice('bad', prose(line.replace(/^\S+ error: /, '')))));
}

/** @param {JobProbe} probe @param {string} skipped the title if nothing was tried */
export function probeMessages({ result, messages }, skipped) {
  return messages.map(({ severity, text, hint }) =>
    (result === 'skipped' ? notice('idle', skipped, prose(text)) : notice(TONES[severity], text, prose(hint))));
}

/** Shows only the latest request. @param {(message: string) => void} [onError] gets '' when an error is cleared */
export function probeRegion(onError) {
  const element = h('div', { class: 'outcome', 'aria-live': 'polite' });
  let latest = 0;
  const clear = () => {
    latest += 1;
    element.replaceChildren();
    onError?.('');
  };
  return {
    element,
    clear,
    /**
     * Resolves to false if the request failed or was overtaken.
     * @param {string} waiting @param {() => Promise<JobProbe>} send @param {(probe: JobProbe) => Child} show
     */
    async run(waiting, send, show) {
      clear();
      const own = latest;
      element.append(muted(waiting));
      try {
        const probe = await send();
        if (own === latest) element.replaceChildren(stack(show(probe)));
        return own === latest && probe.result !== 'failed';
      } catch (error) {
        if (own !== latest) return false;
        element.replaceChildren(jobError(error));
        onError?.(String(error));
        return false;
      }
    },
  };
}
