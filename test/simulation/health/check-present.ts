/** Compares what the views say about the present with the truth. */

import { findIf, innocentEdit, type Finding, type Moment } from './moment.ts';
import type { Reading } from './views.ts';

/** Derives what the views must and may say. */
function expectationsOf({ phase, incidents, lost, isPaused, isSilent, isBlind }: Moment) {
  const active = (phase === 'during' ? incidents : []).flatMap(
    (incident) => incident.parts?.map((cause) => ({ ...incident, cause })) ?? incident,
  );
  const mayBeDown = lost.length > 0;
  const isVisible = !(isBlind && phase === 'during');
  return {
    isDown: mayBeDown && isVisible,
    mayBeDown,
    isDeliberate: active.length > 0 && active.every(({ isDeliberate }) => isDeliberate),
    isHealthy: !mayBeDown && !isPaused && !isSilent && active.every(({ cause, isOptional }) => !cause && !isOptional),
    /** The causes that the summaries must name. */
    causes: isVisible ? active.filter(({ cause, isOptional }) => cause && (!isOptional || mayBeDown)) : [],
    maxCauses: active.filter(({ cause, isOptional }) => cause ?? isOptional).length + Number(isSilent),
    hasFault: active.some(({ cause, isOptional }) => cause ?? isOptional),
  };
}

function checkVerdict(moment: Moment, { view, available, isGreen }: Reading): Finding[] {
  const { isDown, mayBeDown, isDeliberate, isHealthy } = expectationsOf(moment);
  const { lost, isSilent, isPaused } = moment;
  const says = `says available=${available}, green=${isGreen}`;
  if (isDown) {
    const looksBetter = (available ?? 'False') !== 'False' || (isGreen === true && !isDeliberate);
    return findIf(looksBetter, view, 'looks-better', `${says}, but a user cannot ${lost.join(', ')}`);
  }
  const mayBeUnknown = isSilent || isPaused || mayBeDown;
  const isAlarm =
    (available === 'False' && !mayBeDown) ||
    (available === 'Unknown' && !mayBeUnknown) ||
    (isGreen === false && isHealthy);
  return [
    ...findIf(
      isSilent && (available === 'True' || isGreen === true),
      view,
      'looks-better',
      `${says} without a monitor`,
    ),
    ...findIf(isAlarm, view, 'false-alarm', `${says}, but the cloud works`),
  ];
}

function checkDegraded(moment: Moment, { view, text }: Reading): Finding[] {
  if (view !== 'conditions') return [];
  const { isDown, isDeliberate, hasFault } = expectationsOf(moment);
  const isDegraded = text.includes('Degraded=True');
  return [
    ...findIf(isDown && !isDeliberate && !isDegraded, view, 'looks-better', 'is not Degraded during an outage'),
    ...findIf(
      isDegraded && !isDown && !hasFault && !moment.isSilent,
      view,
      'false-alarm',
      'is Degraded without a fault',
    ),
  ];
}

function checkCauses(moment: Moment, { view, text, causes: entries }: Reading): Finding[] {
  const { causes, maxCauses } = expectationsOf(moment);
  const isSummary = ['status', 'why', 'overview'].includes(view);
  const ended = moment.phase === 'after' && view === 'why' ? moment.incidents : [];
  return [
    ...causes.flatMap(({ name, cause }) => [
      ...findIf(isSummary && !cause!.test(text), view, 'cause-missing', `does not name ${name} (${cause})`),
      ...findIf(
        (entries ?? []).filter((entry) => cause!.test(entry)).length > 1,
        view,
        'cause-repeated',
        `lists ${name} twice`,
      ),
    ]),
    ...findIf(
      (entries?.length ?? 0) > maxCauses,
      view,
      'cause-repeated',
      `lists ${entries?.length} causes for ${maxCauses}`,
    ),
    ...ended.flatMap(({ name, cause }) =>
      findIf(cause?.test(text) === true, view, 'false-alarm', `still names ${name}`),
    ),
    ...findIf(
      view === 'why' && moment.phase === 'during' && causes.length > 0 && innocentEdit.mention.test(text),
      view,
      'innocent-blamed',
      'names the innocent edit',
    ),
  ];
}

function checkCounts({ readings }: Moment): Finding[] {
  return (['readyCount', 'causeCount'] as const).flatMap((field) => {
    const [first, ...others] = readings.filter((reading) => reading[field] !== undefined);
    return others.flatMap(({ view, [field]: count }) =>
      findIf(
        count !== first?.[field],
        view,
        'count-differs',
        `${field} is ${count}, but ${first?.[field]} in ${first?.view}`,
      ),
    );
  });
}

function checkAlerts(moment: Moment): Finding[] {
  const { isDown, mayBeDown, isDeliberate, hasFault } = expectationsOf(moment);
  const { alerts, isSilent, phase, incidents } = moment;
  const says = `fires [${alerts.map(({ name }) => name).join(', ')}]`;
  const critical = alerts.filter(({ severity }) => severity === 'critical');
  const hasLostNode = phase === 'during' && incidents.some(({ name }) => name.startsWith('node-lost'));
  const isAboutNode = ({ name }: { name: string }): boolean => hasLostNode && name.includes('Node');
  return [
    ...findIf(isDown && !isDeliberate && critical.length === 0, 'alerts', 'looks-better', `${says} during an outage`),
    ...findIf(
      (isSilent || hasLostNode) && alerts.length === 0,
      'alerts',
      'looks-better',
      `${says} for a lost node or monitor`,
    ),
    ...findIf(!mayBeDown && !critical.every(isAboutNode), 'alerts', 'false-alarm', `${says}, but the cloud works`),
    ...findIf(
      !mayBeDown && !hasFault && !isSilent && alerts.length > 0,
      'alerts',
      'false-alarm',
      `${says} without a fault`,
    ),
  ];
}

export function checkPresent(moment: Moment): Finding[] {
  const { phase, lost, readings } = moment;
  return [
    ...findIf(phase === 'after' && lost.length > 0, 'cloud', 'no-recovery', `a user cannot ${lost.join(', ')}`),
    ...readings.flatMap((reading) =>
      [checkVerdict, checkDegraded, checkCauses].flatMap((check) => check(moment, reading)),
    ),
    ...checkCounts(moment),
    ...checkAlerts(moment),
  ];
}
