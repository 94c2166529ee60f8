import { expect, test } from 'vitest';
import { until } from '../../../support/until.ts';
import { createTutorialProject, startDev } from '../../manual/tutorial-project.ts';
import { Browser } from './browser.ts';

test("the tutorial's page submits and approves a claim, and shows each change", async () => {
  const { url } = await startDev(createTutorialProject());
  await using browser = await Browser.open();
  const untilShown = (text: string): Promise<boolean> =>
    until(text, () => browser.evaluate<boolean>(`document.body.innerText.includes(${JSON.stringify(text)})`));
  await browser.goTo(url);
  await until('the script', () => browser.evaluate<boolean>('Boolean(document.forms[0]?.onsubmit)'));
  await browser.evaluate(`{
    const { person, purpose, cents } = document.forms[0];
    [person.value, purpose.value, cents.value] = ['ann', '<b>Taxi</b>', 2350];
    document.forms[0].requestSubmit();
  }`);
  await untilShown('ann: <b>Taxi</b>, 23.50, waiting');
  await browser.evaluate("document.querySelector('li button').click()");
  await untilShown('23.50, approved');
  expect(await browser.evaluate("document.querySelectorAll('li button').length")).toBe(0);
});
